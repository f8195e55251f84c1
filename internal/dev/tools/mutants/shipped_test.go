//go:build mutants

package main

import "testing"

// TestShippedContracts is the whole run of the command. As a test, it is not repeated while the audit and the contracts stay the same.
func TestShippedContracts(t *testing.T) {
	if err := run(options{epoch: "epoch"}, t.Output(), t.Output()); err != nil {
		t.Error(err)
	}
}
