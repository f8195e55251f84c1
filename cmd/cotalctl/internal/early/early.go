// Package early uses a second core while the libraries initialize, which takes as long as the work of mint or doctor. Go initializes
// packages in the order of their paths, so this one comes before the slow ones.
package early

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/ahead"
)

func init() {
	if runtime.GOMAXPROCS(0) == 1 || len(os.Args) < 2 || os.Args[1] != "mint" && os.Args[1] != "doctor" {
		return
	}
	runtime.MemProfileRate = 0 // nobody can read this profile, and each sample loads pages of the function tables
	go buildTables()
	if !hasPolicy(os.Args) {
		ahead.Start("cotal-v0.5")
	}
}

// hasPolicy guesses from one space of the directory whether the command works on a policy. A wrong guess costs only time.
func hasPolicy(args []string) bool {
	dir := ".cotal"
	if i := slices.Index(args[:len(args)-1], "--dir"); i >= 0 {
		dir = args[i+1]
	}
	spaces, err := os.Open(dir + "/spaces/.")
	if err != nil {
		return false
	}
	defer spaces.Close()
	names, err := spaces.Readdirnames(1)
	if err == nil {
		_, err = os.Stat(filepath.Join(dir, "spaces", names[0], "policy.yaml"))
	}
	return err == nil
}

// buildTables makes Ed25519 compute the tables that the first signature and the first verification would wait for.
func buildTables() {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	ed25519.Verify(key.Public().(ed25519.PublicKey), nil, ed25519.Sign(key, nil))
}
