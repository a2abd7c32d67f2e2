package main

import (
	"bufio"
	"context"
	"crypto/rand"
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

func execute(ctx context.Context, on entity.Local, line string) (any, error) {
	matches := func(format string, arguments ...any) bool {
		_, err := fmt.Sscanf(line, format+"\n", arguments...)
		return err == nil
	}
	var lot, name string
	var n int
	switch request := rand.Text(); {
	case matches("open %s %d", &lot, &n):
		return retry(ctx, on, Open, lot, Opening{Request: request, Seconds: n})
	case matches("bid %s %s %d", &lot, &name, &n):
		return retry(ctx, on, Bid, lot, Offer{Request: request, Bidder: name, Amount: n})
	case matches("close %s", &lot):
		return retry(ctx, on, Close, lot, nil)
	case matches("show %s", &lot):
		return retry(ctx, on, Show, lot, nil)
	case matches("deposit %s %d", &name, &n):
		return retry(ctx, on, Deposit, name, Payment{Request: request, Amount: n})
	case matches("balance %s", &name):
		return retry(ctx, on, Balance, name, nil)
	}
	return nil, errors.New("expected one of: " + commands)
}
