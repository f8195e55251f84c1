package loader

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// RemoveLeftovers takes the identities out of a logins file whose names were taken off its list. It returns those names.
func RemoveLeftovers(path string) (names []string, err error) {
	old, err := issuer.ReadFile(path)
	if err != nil {
		return nil, nil //nolint:nilerr // it was a pipe, which has been read
	}
	file, err := issuer.ReadLogins(path, old)
	if err != nil {
		return nil, err
	}
	leftovers := file.Leftovers()
	if len(leftovers) == 0 {
		return nil, nil
	}
	names = slice.Map(leftovers, func(r issuer.Revocation) string { return r.Name })
	kept := file.Revoked.Without(issuer.Revoked{Identities: leftovers})
	next := withoutLines(old, leftovers)
	isExact := func() bool {
		now, err := issuer.ReadLogins(path, next)
		return err == nil && now.Rules == file.Rules && slices.Equal(now.Revoked.Items(), kept.Items())
	}
	if !isExact() { // some items share a line
		next, err = yamledit.Set(old, []string{"revoked"}, "["+strings.Join(slice.Map(kept.Items(), strconv.Quote), ", ")+"]")
	}
	if err != nil {
		return names, err
	}
	return names, yamledit.Save(path, old, next)
}

// withoutLines drops the lines that hold only one of some revocations.
func withoutLines(text []byte, all []issuer.Revocation) (rest []byte) {
	dropped := slice.Group(all, issuer.Revocation.String)
	for line := range bytes.Lines(text) {
		item, isItem := strings.CutPrefix(strings.TrimSpace(string(line)), "- ")
		if !isItem || dropped[strings.Trim(item, `"' `)] == nil {
			rest = append(rest, line...)
		}
	}
	return rest
}
