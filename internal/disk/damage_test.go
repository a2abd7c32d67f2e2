package disk

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// transactions makes each batch a transaction of a tree, and returns the files after each.
func transactions(t *testing.T, batches ...[]paxos.Write) (all []files) {
	t.Helper()
	dir := memoryDir(t)
	s := openSmall(t, dir, 1, 1).(*disk)
	for _, ws := range batches {
		require.NoError(t, s.commit(func(t *transaction) error { return t.write(ws) }))
		all = append(all, filesIn(t, dir))
	}
	return all
}

func drawTransactions(t *testing.T, n int) []files {
	t.Helper()
	r, batches := rand.New(rand.NewPCG(7, 7)), make([][]paxos.Write, n)
	for i := range batches {
		batches[i] = drawWrites(r)
	}
	return transactions(t, batches...)
}

// patient is a tree that is damaged again and again.
type patient struct {
	t           *testing.T
	dir         string
	files       files
	holds       []paxos.Write
	more, after []paxos.Write // what is written next, and what it holds then
	refused     int
}

func newPatient(t *testing.T, f files) *patient {
	t.Helper()
	p := &patient{t: t, dir: memoryDir(t), files: f}
	var err error
	p.holds, err = f.content(t, p.dir)
	require.NoError(t, err)
	p.more, p.after = rewrites(p.holds)
	return p
}

// damage requires that a node refuses a damaged tree, or finds all that it held, and can go on with
// it. A tree whose root is damaged may look like a database of another program.
func (p *patient) damage(tree []byte, what ...any) {
	p.t.Helper()
	files{tree, p.files.journals}.put(p.t, p.dir)
	s, err := Open(p.dir, nodeA, 1)
	if err == nil {
		defer s.Close()
		r, failed := load(s)
		if err = failed; err == nil {
			require.Equal(p.t, p.holds, state(r), what...)
			require.NoError(p.t, s.Append(p.more), what...)
			require.NoError(p.t, s.Close(), what...)
			_, after := reopened(p.t, p.dir, nodeA)
			require.Equal(p.t, p.after, after, what...)
			return
		}
	}
	require.True(p.t, errors.Is(err, ErrDamaged) || errors.Is(err, ErrForeign), "%v: %v", what, err)
	p.refused++
}

// The truncated part is missing, except at the end, which bbolt allocates in advance.
func TestTruncatedTreeIsDetected(t *testing.T) {
	parts.Long(t)
	p := newPatient(t, drawTransactions(t, 6)[5])
	for n := range len(p.files.tree) {
		if n%sectorSize < 20 || n%101 == 0 {
			p.damage(p.files.tree[:n], "%d bytes", n)
		}
	}
	require.Greater(t, p.refused, 1000)
}

func TestFlippedBitsAreDetected(t *testing.T) {
	parts.Long(t)
	p, chance := newPatient(t, drawTransactions(t, 6)[5]), rand.New(rand.NewPCG(1, 1))
	for at := 0; at < len(p.files.tree); at += 1 + chance.IntN(9) {
		damaged := slices.Clone(p.files.tree)
		damaged[at] ^= 1 << chance.IntN(8)
		p.damage(damaged, "byte %d", at)
	}
	require.Greater(t, p.refused, 300)
}

// Several pages of one earlier moment, and random bytes over whole stretches.
func TestLargeCorruptionIsDetected(t *testing.T) {
	parts.Long(t)
	all, chance := drawTransactions(t, 40), rand.New(rand.NewPCG(2, 2))
	p := newPatient(t, all[39])
	for range 3000 {
		damaged, old := slices.Clone(p.files.tree), all[chance.IntN(39)].tree
		for range 1 + chance.IntN(4) {
			at, n := chance.IntN(len(damaged)), 1+chance.IntN(3*4096)
			switch chance.IntN(3) {
			case 0:
				for i := at; i < min(at+n, len(damaged)); i++ {
					damaged[i] = byte(chance.Uint32())
				}
			case 1:
				clear(damaged[at:min(at+n, len(damaged))])
			case 2:
				at = max(2*4096, at&^4095) // not the meta pages: see TestStalePagesAreDetected
				if at < len(old) {
					copy(damaged[at:min(at+n&^511, len(damaged))], old[at:])
				}
			}
		}
		p.damage(damaged)
	}
	require.Greater(t, p.refused, 1000)
}

// A page of an earlier transaction is noticed, if it is in use. The exception is the last meta
// page: then nothing shows that there was a last transaction.
func TestStalePagesAreDetected(t *testing.T) {
	var members, twins [][]paxos.Write
	for i := range uint64(6) {
		members = append(members, []paxos.Write{{Kind: paxos.WriteMember,
			Member: &paxos.MemberState{Config: &paxos.Config{}, Next: paxos.ConfigAcceptor{Promised: paxos.Ballot{Counter: i}}}}})
		twins = append(twins, []paxos.Write{record("k1", 1+i, 900), record("k2", 1+i, 900)})
	}
	for what, all := range map[string][]files{
		"all kinds": drawTransactions(t, 40),
		"the member and the sum, which agree with each other":     transactions(t, append([][]paxos.Write{{record("k", 1, 3000)}}, members...)...),
		"two values that change in the same bits, and cancel out": transactions(t, twins...),
	} {
		p := newPatient(t, all[len(all)-1])
		for i, old := range all[:len(all)-1] {
			for at := 2 * pageSize; at+pageSize <= min(len(p.files.tree), len(old.tree)); at += pageSize {
				if !slices.Equal(old.tree[at:at+pageSize], p.files.tree[at:at+pageSize]) {
					damaged := slices.Clone(p.files.tree)
					copy(damaged[at:], old.tree[at:at+pageSize])
					p.damage(damaged, "page %d of file %d", at/pageSize, i)
				}
			}
		}
		require.Positive(t, p.refused, what)
	}
}

// Meta pages of transactions that do not follow each other were not written by one
// process. A single one of them is not trusted.
func TestCorruptMetaPagesAreDetected(t *testing.T) {
	var batches [][]paxos.Write
	for i := range uint64(5) {
		batches = append(batches, []paxos.Write{record(fmt.Sprint(i), 1, 10)})
	}
	all := transactions(t, batches...)
	p := newPatient(t, all[4])
	for _, page := range []int{0, pageSize} {
		damaged, older := slices.Clone(p.files.tree), slices.Clone(p.files.tree)
		clear(damaged[page : page+80])
		p.damage(damaged)
		copy(older[page:page+pageSize], all[0].tree[page:])
		p.damage(older)
	}
	require.Equal(t, 4, p.refused)
}
