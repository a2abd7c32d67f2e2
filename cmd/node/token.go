package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/serve/access"
)

const tokenHelp = `Creates an access token for HTTP clients. It prints the access token on standard error, and its line for
--http-access-file on standard output. The line has only a hash, so the access token cannot be shown again. Each RIGHT is
read:BUCKET/PREFIX* or write:BUCKET/PREFIX*. BUCKET may be *, and write includes read:

  paxoskv token shop 'write:PaxosKV/shop/*' 'read:PaxosKV/shared/*' >> access.txt

` + outcomesHelp

func tokenCommand() *cobra.Command {
	return &cobra.Command{
		Use: "token NAME RIGHT...", Short: "create an access token for HTTP, and its line for the access file", Long: tokenHelp, GroupID: groupNodes,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return fmt.Errorf("%w: NAME is missing; expected a name and its rights", config.ErrUsage)
			}
			secret, grant, err := access.NewToken(args[0], args[1:])
			if err != nil {
				return fmt.Errorf("%w: %w", config.ErrUsage, err)
			}
			if _, err := fmt.Println(grant); err != nil {
				return err
			}
			_, err = fmt.Fprintf(os.Stderr, "token of %s: %s\n", grant.Name, secret)
			return err
		},
	}
}
