package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/paxoskv/paxoskv/entity"
)

const commands = "open LOT SECONDS, bid LOT NAME AMOUNT, close LOT, show LOT, deposit NAME AMOUNT, balance NAME"

// runConsole executes the lines of standard input, and prints one line for each.
func runConsole(ctx context.Context, on entity.Local) {
	fmt.Fprintln(os.Stderr, "commands:", commands)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if reply, err := execute(ctx, on, lines.Text()); err != nil {
			fmt.Println("error:", err)
		} else {
			fmt.Printf("%+v\n", reply)
		}
	}
}

// execute sends each change as a keyed call, which takes effect once although it is repeated
// through crashes.
func execute(ctx context.Context, on entity.Local, line string) (any, error) {
	matches := func(format string, arguments ...any) bool {
		_, err := fmt.Sscanf(line, format+"\n", arguments...)
		return err == nil
	}
	var lot, name string
	var n int
	switch {
	case matches("open %s %d", &lot, &n):
		return Open.Once(ctx, on, lot, n)
	case matches("bid %s %s %d", &lot, &name, &n):
		return Bid.Once(ctx, on, lot, Offer{Bidder: name, Amount: n})
	case matches("close %s", &lot):
		return Close.Once(ctx, on, lot, nil)
	case matches("show %s", &lot):
		return Show(ctx, on, lot, nil)
	case matches("deposit %s %d", &name, &n):
		return Deposit.Once(ctx, on, name, n)
	case matches("balance %s", &name):
		return Balance(ctx, on, name, nil)
	}
	return nil, errors.New("expected one of: " + commands)
}
