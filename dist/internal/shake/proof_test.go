package shake_test

import (
	"crypto/md5"
	"math/rand/v2"
	"testing"

	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/stretchr/testify/require"
)

// said is a handshake transcript.
type said struct {
	cookie   string
	dialer   shake.Name
	listener shake.Challenge
	number   uint32
}

func (s said) prove() shake.Proofs { return shake.Prove(s.cookie, s.dialer, s.listener, s.number) }

// ours is a handshake between two nodes of this package.
func ours() said {
	node := func(name string, nonce byte) shake.Name {
		return shake.Name{Flags: shake.Announced, Creation: 1, Name: name, Nonce: shake.Nonce{nonce}, Start: shake.Start{Time: uint64(nonce)}}
	}
	return said{"secret", node("a@h", 1), shake.Challenge{Name: node("b@h", 2), Challenge: 3}, 4}
}

func TestProofsCoverWholeTranscript(t *testing.T) {
	want := ours().prove()
	require.Equal(t, want, ours().prove())
	require.NotEqual(t, want.Dialer, want.Listener, "neither side can give back what it got")
	for name, change := range map[string]func(*said){
		"cookie":               func(s *said) { s.cookie = "another" },
		"dialer's name":        func(s *said) { s.dialer.Name = "c@h" },
		"dialer's flags":       func(s *said) { s.dialer.Flags++ },
		"dialer's creation":    func(s *said) { s.dialer.Creation++ },
		"dialer's nonce":       func(s *said) { s.dialer.Nonce[15]++ },
		"dialer's challenge":   func(s *said) { s.number++ },
		"listener's name":      func(s *said) { s.listener.Name.Name = "c@h" },
		"listener's flags":     func(s *said) { s.listener.Flags++ },
		"listener's creation":  func(s *said) { s.listener.Creation++ },
		"listener's nonce":     func(s *said) { s.listener.Nonce[15]++ },
		"listener's challenge": func(s *said) { s.listener.Challenge++ },
		"dialer's start":       func(s *said) { s.dialer.Time++ },
		"listener's start":     func(s *said) { s.listener.Port++ },
		"who dialled":          func(s *said) { s.dialer, s.listener.Name = s.listener.Name, s.dialer },
		"where a name ends":    func(s *said) { s.dialer.Name, s.listener.Name.Name = "a@hb", "@h" },
		"no nonce of one side": func(s *said) { s.listener.Nonce = shake.Nonce{} },
	} {
		s := ours()
		change(&s)
		got := s.prove()
		require.False(t, got.Dialer.Equal(want.Dialer), name)
		require.False(t, got.Listener.Equal(want.Listener), name)
	}
}

// An older Go node ignores Start, so its proofs do not cover it.
func TestProofsOmitStartIfOneSideLacksIt(t *testing.T) {
	there, here, released := ours(), ours(), ours()
	there.dialer.Start = shake.Start{} // as the released node sees itself
	released.dialer.Start, released.listener.Start = shake.Start{}, shake.Start{}
	require.Equal(t, released.prove(), there.prove())
	require.NotEqual(t, released.prove(), here.prove())
}

func TestProofsAreErlangDigestsWithErlangPeer(t *testing.T) {
	for name, change := range map[string]func(*said){
		"Erlang dials":   func(s *said) { s.dialer.Nonce = shake.Nonce{} },
		"Erlang listens": func(s *said) { s.listener.Nonce = shake.Nonce{} },
	} {
		s := ours()
		change(&s)
		s.number = 1 << 31
		require.Equal(t, shake.Proofs{Dialer: md5.Sum([]byte("secret3")), Listener: md5.Sum([]byte("secret2147483648"))}, s.prove(), name)
	}
}

func TestMarkedChallengeWithoutNonceIsStolen(t *testing.T) {
	listener, chance := ours().listener, 0
	r := rand.New(rand.NewPCG(1, 2))
	for range 100000 {
		random := r.Uint32()
		marked := shake.Mark(random)
		require.Equal(t, random>>8, marked>>8, "what is random stays so")

		listener.Nonce, listener.Challenge = shake.Nonce{}, marked
		require.True(t, listener.Stolen())
		listener.Nonce = shake.Nonce{1}
		require.False(t, listener.Stolen(), "a node of this package asks it")

		listener.Nonce, listener.Challenge = shake.Nonce{}, random
		if listener.Stolen() {
			chance++
		}
	}
	require.InDelta(t, 100000/256, chance, 100, "a node of Erlang asks it now and then")
}
