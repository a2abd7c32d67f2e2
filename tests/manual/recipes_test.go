package manual_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func claimRecipe(ctx context.Context, kv uncertainStore, migrate func(context.Context) error) error {
	me := rand.Text() // identifies this put
	attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	e, err := kv.Put(attempt, "job 7", me)
	if errors.Is(err, paxoskv.ErrIndeterminate) {
		e, err = kv.Get(ctx, "job 7") // waits until this node has decided the put
	}
	if err != nil || e.Value != me {
		return err // if nil, another worker has the job
	}
	return migrate(ctx)
}

func leaseRecipe(ctx context.Context, kv uncertainStore, lead func(context.Context, uint64)) error {
	me := rand.Text()
	attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	e, err := kv.Put(attempt, "lease", me, paxoskv.TTL(time.Minute))
	if errors.Is(err, paxoskv.ErrIndeterminate) {
		e, err = kv.Get(ctx, "lease") // the put may have acquired the lease
	}
	if err != nil || e.Value != me {
		return err // if nil, another client has the lease
	}
	held, stop := kv.While(ctx, e)
	defer stop()
	go lead(held, e.Since.Token)
	for held.Err() == nil {
		_, _ = kv.RenewFor(held, e, time.Minute) // if it fails, the next one may succeed
		select {
		case <-time.After(15 * time.Second):
		case <-held.Done():
		}
	}
	return context.Cause(held)
}

func jsonRecipe(ctx context.Context, kv *paxoskv.Store) error {
	job := struct{ Customer string }{"acme"}
	encoded, err := json.Marshal(job)
	if err != nil {
		return err
	}
	if _, err := kv.Set(ctx, "jobs/7", encoded); err != nil {
		return err
	}
	stored, err := paxoskv.As[[]byte](kv.Get(ctx, "jobs/7"))
	if err != nil {
		return err
	}
	return json.Unmarshal(stored, &job)
}

// The bodies of the functions above are code blocks of the guides.
func TestRecipesUnderTestAreOnThePage(t *testing.T) {
	source, err := os.ReadFile("recipes_test.go")
	require.NoError(t, err)
	recipes := regexp.MustCompile(`(?ms)^func \w+Recipe\(.*?{(\n.*?)^}`).FindAllStringSubmatch(string(source), -1)
	guides := []string{"retries.md", "leases.md", "keys.md"}
	require.Len(t, recipes, len(guides))
	for i, m := range recipes {
		require.Contains(t, pages(t)["docs/guides/"+guides[i]], "```go"+strings.ReplaceAll(m[1], "\n\t", "\n")+"```")
	}
}

// uncertainStore reports each put and renewal as indeterminate. They take effect unless dropsPuts
// is set, which drops the puts.
type uncertainStore struct {
	*paxoskv.Store
	dropsPuts bool
}

func (s uncertainStore) Put(ctx context.Context, key, value any, opts ...paxoskv.PutOption) (_ paxoskv.Entry, err error) {
	if !s.dropsPuts {
		_, err = s.Store.Put(ctx, key, value, opts...)
	}
	return paxoskv.Entry{}, errors.Join(paxoskv.ErrIndeterminate, err)
}

func (s uncertainStore) RenewFor(ctx context.Context, e paxoskv.Entry, ttl time.Duration) (paxoskv.Entry, error) {
	_, err := s.Store.RenewFor(ctx, e, ttl)
	return paxoskv.Entry{}, errors.Join(paxoskv.ErrIndeterminate, err)
}

func TestJSONRecipeStoresText(t *testing.T) {
	kv := apptest.Cluster(t, 1).Store(0).Text()
	require.NoError(t, jsonRecipe(t.Context(), kv))
	e, err := kv.Get(t.Context(), "jobs/7")
	require.NoError(t, err)
	require.Equal(t, `{"Customer":"acme"}`, e.Value)
}

func TestClaimRecipeRunsJobOnce(t *testing.T) {
	kv, runs := apptest.Cluster(t, 1).Store(0).Text(), 0
	job := func(context.Context) error {
		runs++
		return nil
	}
	require.ErrorIs(t, claimRecipe(t.Context(), uncertainStore{Store: kv, dropsPuts: true}, job), paxoskv.ErrNotFound)
	require.Zero(t, runs)
	for range 2 {
		require.NoError(t, claimRecipe(t.Context(), uncertainStore{Store: kv}, job))
		require.Equal(t, 1, runs)
	}
}

func TestLeaseRecipeLeadsUntilLeaseIsLost(t *testing.T) {
	ctx, kv := t.Context(), apptest.Cluster(t, 1).Store(0).Text()
	tokens, result := make(chan uint64, 2), make(chan error, 1)
	lead := func(_ context.Context, token uint64) { tokens <- token }
	go func() { result <- leaseRecipe(ctx, uncertainStore{Store: kv}, lead) }()
	token := expect.Receive(t, "a leader", tokens)
	require.NoError(t, leaseRecipe(ctx, uncertainStore{Store: kv}, lead), "a second client returns without the lease")

	e, err := kv.Get(ctx, "lease")
	require.NoError(t, err)
	require.Equal(t, e.Since.Token, token)
	require.NoError(t, kv.Release(ctx, e))
	require.ErrorIs(t, expect.Receive(t, "the loss", result), paxoskv.ErrErased)
	require.Empty(t, tokens)
}
