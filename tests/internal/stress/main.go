// Command stress runs the tests that a branch adds or changes, many times under CPU load. It runs
// in the root of the repository, and includes uncommitted changes.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	base := flag.String("base", "main", "the branch or commit with which to compare")
	count := flag.Int("count", 30, "how often to run each test; 0 only lists the tests")
	only := regexp.MustCompile("")
	flag.TextVar(only, "only", regexp.MustCompile(""), "run only the tests whose DIRECTORY/NAME matches this regular expression")
	flag.Parse()

	changed, err := changedTests(*base)
	if err != nil {
		log.Fatal(err)
	}
	selected := make(testsByDir)
	for _, dir := range slices.Sorted(maps.Keys(changed)) {
		for _, test := range changed[dir] {
			if name := dir + "/" + test; only.MatchString(name) {
				fmt.Println(name)
				selected[dir] = append(selected[dir], test)
			}
		}
	}
	if len(selected) == 0 {
		log.Fatalf("no selected test has changed since %s; set BASE to the commit before your change", *base)
	}
	if *count > 0 {
		if err := stress(selected, *count, os.Stdout); err != nil {
			log.Fatal(err)
		}
	}
}

// stress runs one package at a time, and continues after a failure.
func stress(tests testsByDir, count int, console io.Writer) error {
	var failed []string
	for _, dir := range slices.Sorted(maps.Keys(tests)) {
		goTest := func(args ...string) error {
			cmd := exec.Command("go", append([]string{"test", "-vet=off", "-ldflags=-w"}, args...)...)
			cmd.Dir, cmd.Stdout, cmd.Stderr = dir, console, console
			return cmd.Run()
		}
		err := goTest("-c", "-o", os.DevNull) // the load would only delay the compiler
		if err == nil {
			stop := startLoad()
			err = goTest(fmt.Sprint("-count=", count), fmt.Sprintf("-timeout=%dm", 10*count), "-parallel=8",
				"-run=^("+strings.Join(tests[dir], "|")+")$")
			stop()
		}
		if err != nil {
			failed = append(failed, dir)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("tests have failed in %s; their output is above", strings.Join(failed, ", "))
	}
	return nil
}

// startLoad starts one busy thread for each CPU.
func startLoad() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for ctx.Err() == nil {
			}
		}()
	}
	return stop
}
