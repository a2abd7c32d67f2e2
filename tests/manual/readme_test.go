package manual_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func readmeLock(ctx context.Context, kv *paxoskv.Store, work func(context.Context, uint64) error) error {
	lock, err := kv.Lock(ctx, "printer") // waits in a fair queue
	if err != nil {
		return err
	}
	defer lock.Unlock()
	return work(lock.Context(), lock.Token)
}

// The README has one example each of a key, a lock and an entity, and all are excerpts of code that
// tests run.
func TestReadmeExamplesAreTested(t *testing.T) {
	var examples []string
	for _, m := range fence.FindAllStringSubmatch(pages(t)["README.md"], -1) {
		if m[1] == "go" {
			examples = append(examples, m[2])
		}
	}
	require.Len(t, examples, 3)
	for i, file := range []string{"example_entities_test.go", "tests/manual/readme_test.go", "example_entities_test.go"} {
		source, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		require.Contains(t, unindented(string(source)), unindented(examples[i]))
	}

	ctx, store := t.Context(), apptest.Cluster(t, 1).Store(0)
	require.NoError(t, readmeLock(ctx, store.Text(), func(held context.Context, token uint64) error {
		return store.Text().Txn().IfHeld("printer", token).Commit(held)
	}))
}
