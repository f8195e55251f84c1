package space

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/matrix"
)

// MakeDir makes a directory without spaces, with the system credentials that every policy has.
func MakeDir(env *Env, dir string) error {
	c, err := matrix.ParsePolicy("policy.yaml", []byte("policy: new\nprofiles: {client: {publish: nothing}}\n"))
	if err != nil {
		return err
	}
	topology, _ := c.Topology("")
	_, _, err = keydir.Ensure(env.Context, dir, env.offer.In(keydir.Options{Now: env.Now(), Rand: env.Rand,
		MintSystem: env.MintSystem(c, topology, c.Name)}))
	return err
}

// WhilePortable locks a directory and calls read. It refuses a directory that a running broker, messages or a plane tie to this machine.
func WhilePortable(env *Env, dir string, read func() error) error {
	if _, err := keydir.Open(dir); err != nil { // it checks the seeds
		return err
	}
	return Edit(env, dir, recordWait, func(d *keydir.Dir) error {
		if err := checkPortable(env, d); err != nil {
			return err
		}
		hasPrintedConfig := func(s keydir.Server) bool { return s.By != keydir.ByFlag } // ByFlag: it was only named with --server
		if servers, _ := d.Servers(); slices.ContainsFunc(servers, hasPrintedConfig) {
			fmt.Fprintf(env.Notes, "cotalctl: warning: earlier output of broker config names files in %s: print it again before a server restarts\n",
				show.Path(dir))
		}
		return read()
	})
}

func checkPortable(env *Env, d *keydir.Dir) error {
	refuse := func(why, hint string) error {
		return exit.Refused(fmt.Errorf("%s cannot be shared, because %s", show.Path(d.Path()), why), hint)
	}
	const move = "run the servers elsewhere; cotalctl space backup and space restore bring the messages to them"
	if running, err := d.RunningBroker(env.Context); err != nil {
		return err
	} else if running != nil {
		return refuse("a broker keeps its data in it", move)
	}
	blocks, _ := fs.Glob(os.DirFS(d.Path()), "jetstream/*/streams/*/msgs/*.blk") // the pattern is valid
	for _, block := range blocks {
		if info, err := os.Stat(filepath.Join(d.Path(), block)); err != nil || info.Size() > 0 {
			return refuse("it holds messages", move+"; then delete its folder jetstream")
		}
	}
	names, err := d.Spaces()
	for _, name := range names {
		switch rec, err := record.Read(d.Path(), name); {
		case err != nil:
			return err
		case rec.Plane:
			return refuse("space "+name+" has a plane, which needs the keys on its machine", "keep that space in a plain directory")
		case filepath.IsAbs(rec.Contract):
			if version, _ := record.StoredVersion(rec); version == "" {
				fmt.Fprintf(env.Notes, "cotalctl: warning: every machine needs the contract of space %s at %s, until provision space has stored it\n",
					name, rec.Contract)
			}
		}
	}
	return err
}
