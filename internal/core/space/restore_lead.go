package space

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// chooseLeader decides whose accounts and policy come into force, if the directory has the space: its own, or those of the backup.
func (i *importer) chooseLeader() error {
	now := i.env.Now()
	l, err := keydir.Compare(i.dir, i.name, i.Bundle, now)
	if err != nil {
		return err
	}
	sameText := l.Own.SameText(i.Bundle)
	laterText := !sameText && i.editedSinceBackup()
	ahead := l.Ahead || laterText
	switch {
	case ahead && l.Behind:
		err = i.chooseOfTwo(l.Own, laterText)
	case ahead || l.Behind:
		i.note.Keep = ahead
	default:
		i.note.Keep = !l.Lacks && (sameText || !l.Copy)
	}
	i.note.Partial = l.Behind || l.Lacks || l.Copy
	return cmp.Or(err, l.Own.CheckJoin(i.Bundle, now))
}

// editedSinceBackup reports whether the directory has got another policy or contract after the backup, other than by a restore.
func (i *importer) editedSinceBackup() bool {
	log, _ := changelog.Read(logFolder(i.dir, i.name)) // it has what could be read
	version := ""
	for _, e := range log.Entries {
		newPolicy := e.Event == changelog.Apply && e.Replaces != changelog.Digest(e.Policy)
		newContract := version != "" && cmp.Or(e.Contract, version) != version && e.Command != "space restore"
		version = cmp.Or(e.Contract, version)
		if (newPolicy || newContract) && e.At().After(i.backup.Manifest.Began) {
			return true
		}
	}
	return false
}

// chooseOfTwo is for a copy that was changed although it was out of date. The later text leads, unless that side would lose an account of
// the backup, or trust a key that the other has removed.
func (i *importer) chooseOfTwo(own *keydir.Bundle, laterText bool) error {
	both := fmt.Sprintf("%s and the backup each have changes of space %s that the other lacks", show.Path(i.req.Dir), i.name)
	lacksAccount := slices.ContainsFunc(sorted.Keys(i.Bundle.Accounts), func(id string) bool { return own.Accounts[id] == "" })
	canLead := !lacksAccount && own.Revives(i.Bundle) == ""
	revived := i.Bundle.Revives(own)
	if !canLead && revived != "" {
		return exit.Refused(fmt.Errorf("%s, and the backup would bring back the signing key %s", both, revived),
			"restore into an unchanged copy or a new directory, and repeat your changes there")
	}
	i.note.Keep = canLead && (laterText || revived != "")
	whose, leader, other := "backup", i.Bundle, own
	if i.note.Keep {
		whose, leader, other = "directory", own, i.Bundle
	}
	fmt.Fprintf(i.env.Notes, "cotalctl: warning: %s; the permissions of the %s come into force, so afterwards apply your current policy or contract\n",
		both, whose)
	kept := leader.Signers()
	had := other.Signers()
	ended := slice.Filter(other.Credentials(i.env.Now()), func(c keydir.Issued) bool { return had[c.Issuer] && !kept[c.Issuer] })
	if len(ended) > 0 {
		fmt.Fprintf(i.env.Notes, "cotalctl: warning: credentials of %s stop working, because the %s lacks their signing keys\n",
			apply.Names(holderNames(ended)), whose)
	}
	return nil
}
