// Command bench measures cotalctl against baselines from the same run, such as a mint against bare Ed25519, and writes the first
// sections of docs/performance.md. Each section has its own file; measure.go has the timing and case.json the inputs. A missed
// target does not change the exit code, because a busy machine can cause it.
//
// Usage: bench [-o FILE] [-d DURATION] [-spaces N] [-relay N] [-audit N] [-callout N] [-probe]
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// options are the flags.
type options struct {
	out     string        // file to write, or ""
	d       time.Duration // measuring time for mints and small compiles, and again for large compiles
	spaces  int           // spaces that each side provisions
	relay   int           // if not 0, measure only the relay of learn, with this many messages
	audit   int           // if not 0, measure only the audit, with this many credentials
	callout int           // if not 0, measure only the auth callout, with this many logins
	probe   bool          // measure only the probe
	quick   bool          // set by tests: use a small space, and skip sections that start processes
}

func main() {
	var o options
	flag.StringVar(&o.out, "o", "", "also write the report to this file")
	flag.DurationVar(&o.d, "d", 20*time.Second, "how long to measure mints and small compiles, and again large compiles")
	flag.IntVar(&o.spaces, "spaces", 60, "how many spaces each side provisions")
	flag.IntVar(&o.relay, "relay", 0, "measure only the relay of learn, with this many messages")
	flag.IntVar(&o.audit, "audit", 0, "measure only the audit, with this many credentials (the targets are for 10000)")
	flag.IntVar(&o.callout, "callout", 0, "measure only the auth callout, with this many logins (the targets are for 100000)")
	flag.BoolVar(&o.probe, "probe", false, "measure only the probe")
	flag.Parse()
	if mine, err := child(context.Background(), os.Stdout); mine {
		if err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			os.Exit(1)
		}
		return
	}
	if err := run(context.Background(), o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, stdout io.Writer) error {
	if o.d <= 0 || o.spaces <= 0 {
		return fmt.Errorf("-d and -spaces must be positive, got %s and %d", o.d, o.spaces)
	}
	if o.relay != 0 {
		return runRelay(ctx, o, stdout)
	}
	c, err := loadCase(caseFile)
	if err != nil {
		return err
	}
	if o.quick {
		c.whole.Endpoints = 4
	}
	if o.probe {
		return runProbe(ctx, o, stdout)
	}
	if o.callout != 0 {
		return runCallout(c, o, stdout)
	}
	if o.audit != 0 {
		return runAudit(ctx, c, o, stdout)
	}
	f := figures{machine: thisMachine(), name: c.name()}
	if f.mint, err = measureMint(c, o.d); err != nil {
		return fmt.Errorf("mint: %w", err)
	}
	if f.whole, err = measureWhole(c, o.d); err != nil {
		return fmt.Errorf("whole space: %w", err)
	}
	if f.provision, err = measureProvision(ctx, c, o.spaces); err != nil {
		return fmt.Errorf("provision: %w", err)
	}
	if !o.quick {
		if f.audit, err = measureAudit(ctx, c); err != nil {
			return fmt.Errorf("audit: %w", err)
		}
		if f.command, err = measureCommand(ctx, c); err != nil {
			return fmt.Errorf("command: %w", err)
		}
		if f.many, err = measureMany(ctx, c); err != nil {
			return fmt.Errorf("many spaces: %w", err)
		}
		if f.probe, err = measureProbe(ctx); err != nil {
			return fmt.Errorf("probe: %w", err)
		}
		if f.callout, err = measureCallout(c, calloutTotal, calloutRounds, calloutSamples); err != nil {
			return fmt.Errorf("callout: %w", err)
		}
	}
	text := f.report()
	if _, err := stdout.Write(text); err != nil {
		return err
	}
	if o.out == "" {
		return nil
	}
	return writeFile(o.out, text)
}

// runAudit prints only the audit's section. It refuses -o, which would replace a whole report with that section.
func runAudit(ctx context.Context, c *subject, o options, stdout io.Writer) error {
	if o.audit < 0 || o.out != "" {
		return errors.New("-audit needs a positive number, and cannot be combined with -o")
	}
	c.audit.Credentials = o.audit
	measured, err := measureAudit(ctx, c)
	if err != nil {
		return fmt.Errorf("audit: %w", err)
	}
	var text bytes.Buffer
	figures{audit: measured}.auditTable(&text)
	_, err = text.WriteTo(stdout)
	return err
}

// writeFile writes a file whole or not at all: beside its name, then renamed.
func writeFile(path string, data []byte) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			os.Remove(f.Name())
		}
	}()
	_, err = f.Write(data)
	if err = errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
