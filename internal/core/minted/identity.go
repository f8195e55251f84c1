package minted

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

func ID(i keydir.Issued) string { return fmt.Sprint(i.User, i.Issuer, i.IssuedAt) }

// Generations are the prefixes of the tags that may differ between two credentials of the same user.
var Generations = []string{"uid:", "instance:", "credential:"}

// HolderOf identifies the user behind a credential by its account and its tags, ignoring the tags in generations.
func HolderOf(i keydir.Issued) string {
	tags := TagsWithout(i, Generations...)
	slices.Sort(tags)
	return i.Account + "\n" + strings.Join(tags, "\n")
}

// TagsWithout returns a credential's tags without the contract's tag and those with the given prefixes.
func TagsWithout(i keydir.Issued, prefixes ...string) []string {
	if contract.EndsInTag(i.Tags) {
		i.Tags = i.Tags[:len(i.Tags)-1]
	}
	return slices.DeleteFunc(slices.Clone(i.Tags), func(tag string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(tag, p) })
	})
}
