package condition

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// This file finds the conditions that the directory's own files show. Each function is named after its [Condition]. It returns a [holds] with
// the fact and the remedy if the condition holds, nil if it does not, and any other error if the evidence cannot be read.

func migrating(f Facts, rec record.Record) error {
	refusal := rec.Here()
	if refusal == nil || f.Resumes {
		return nil
	}
	return holds{errors.Unwrap(refusal), exit.Advice(refusal)}
}

func recordsLost(f Facts, rec record.Record) error {
	period, err := f.Dir.Gap(rec.Space)
	if err != nil || !period.Open(f.Now) {
		return err
	}
	return holds{errors.New(DescribeUnrecorded(period)),
		`revoke each such file with cotalctl revoke FILE; or revoke all credentials of space ` + rec.Space +
			` with cotalctl revoke "*", and issue them again`}
}

// DescribeUnrecorded says which credentials a period without records concerns.
func DescribeUnrecorded(period keydir.Gap) string {
	stamp := func(at int64) string { return textfmt.Stamp(time.Unix(at, 0)) }
	return fmt.Sprintf("credentials that were issued between %s and %s are not on record, and may work until %s",
		stamp(period.From), stamp(period.To), stamp(period.Until))
}

func recordsPartial(f Facts, rec record.Record) error {
	if complete, err := f.Dir.IssuedComplete(rec.Space); complete || err != nil {
		return err
	}
	return holds{fmt.Errorf("space %s is older than its records, so its first credentials are not on record", rec.Space),
		`if one may still be valid, run cotalctl revoke "*", and issue all credentials again`}
}

func revocationWaits(f Facts, rec record.Record) error {
	if !keydir.HasWaiting(f.Dir, rec.Space) {
		return nil
	}
	if err := keydir.CheckWaiting(f.Dir, rec.Space); err != nil {
		return err
	}
	return holds{fmt.Errorf("a revocation in space %s is not in its account JWTs yet", rec.Space),
		"the next change writes it, as does cotalctl provision space " + rec.Space}
}

func applyUnfinished(f Facts, rec record.Record) error {
	if !(target.State{Home: record.Home(f.Dir.Path()), Policy: rec.Space}).Unfinished() {
		return nil
	}
	return holds{fmt.Errorf("a run of apply has begun to change policy %s, and has not finished", rec.Space),
		"if it no longer runs, run cotalctl apply again, or go back with --previous"}
}

func rotating(f Facts, rec record.Record) error {
	if next, err := f.Dir.SystemNext(); err != nil {
		return err
	} else if next != "" {
		return holds{errors.New("a rotation of the system key was interrupted"), "finish it with cotalctl rotate system --space " + rec.Space}
	}
	ids, err := f.Dir.AccountIDs(rec.Space)
	for _, id := range ids {
		if rotation, err := f.Dir.Rotation(rec.Space, id); err != nil {
			return err
		} else if rotation != nil {
			return holds{fmt.Errorf("space %s still trusts its old signing key", rec.Space),
				"give every user a new credential, then run cotalctl rotate signing-key --remove-old --space " + rec.Space}
		}
	}
	return err
}

// sourceDiffers does not hold for missing files, as on a colleague's machine. Commands use the stored version either way.
func sourceDiffers(_ Facts, rec record.Record) error {
	version, err := record.StoredVersion(rec)
	if version == "" {
		return err
	}
	texts, policy := record.ContractFiles(rec.Contract)
	if len(texts) == 0 || keydir.ContractVersion(texts, policy) == version {
		return nil
	}
	return holds{fmt.Errorf("%s has changed since space %s was provisioned", show.Path(rec.Contract), rec.Space),
		"the change does not count before cotalctl provision space " + rec.Space}
}

func followsBackup(f Facts, rec record.Record) error {
	backupCopy := filepath.Join(record.Folder(f.Dir, rec.Space), record.RestoredContract)
	if !filepath.IsAbs(rec.Contract) || !files.Inside(backupCopy, rec.Contract) {
		return nil
	}
	return holds{fmt.Errorf("space %s reads its contract from the backup's copy in %s, so edits of other files do not count",
		rec.Space, show.Path(rec.Contract)),
		"name your own files with cotalctl provision space " + rec.Space + " --contract PATH"}
}

func revocationsToRepeat(f Facts, rec record.Record) error {
	all, err := keydir.KVRevocations(f.Dir.Path(), rec.Space)
	undone := keydir.UndoneByRestore(all)
	if len(undone) == 0 {
		return err
	}
	return holds{fmt.Errorf("a restore of space %s has undone %s of its plane", rec.Space, textfmt.Count(len(undone), "revocation")),
		"cotalctl plane serve repeats them when it starts"}
}

func systemCredsDue(f Facts, _ Kind) error {
	if due, _ := f.Dir.SystemDue(f.Now); !due {
		return nil
	}
	return holds{errors.New("the system credentials are due for renewal"),
		"every command that reaches the servers renews them; if that fails, run cotalctl rotate system"}
}

func relocated(f Facts, _ Kind) error {
	from := f.Dir.CopiedFrom()
	if from == "" {
		return nil
	}
	at := show.Path(f.Dir.Path())
	return holds{fmt.Errorf("%s names the keys and stores of another directory, %s", filepath.Join(at, "server.conf"), show.Path(from)),
		"do not start nats-server with it until " + provisionCommand(f) + " --dir " + show.Arg(at) + " has rewritten it"}
}
