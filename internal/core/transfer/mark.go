package transfer

import (
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// SetMigrating sets the migrating mark ([keydir.SpaceInfo.Away]) of a space to why; "" clears it. The caller holds the directory's lock.
func SetMigrating(env *space.Env, d *keydir.Dir, name, why string) error {
	const defaultTimeout = 0
	return space.WriterOf(env, d, name, defaultTimeout).Update(env.Context, func(accounts.Locked) error {
		info, err := d.Space(name)
		if err != nil {
			return err
		}
		info.Away = why
		_, err = d.WriteSpace(name, info)
		return err
	})
}

// Mark locks the directory, and changes a space's migrating mark from was to why. It fails if the space has any other mark.
func Mark(env *space.Env, req space.Request, was, why string) error {
	return space.Edit(env, req.Dir, retry.Limit(env.Context, req.Timeout), func(d *keydir.Dir) error {
		info, err := d.Space(req.Name)
		if err == nil && info.Away != was && info.Away != why {
			err = record.Record{SpaceInfo: info, Dir: req.Dir, Space: req.Name}.Here() // the "is migrating" error; nil if there is no mark
		}
		if err != nil {
			return err
		}
		return SetMigrating(env, d, req.Name, why)
	})
}
