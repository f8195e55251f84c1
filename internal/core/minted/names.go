package minted

import (
	"cmp"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func TagOf(i keydir.Issued, name string) string {
	for _, tag := range i.Tags {
		if value, ok := strings.CutPrefix(tag, name+":"); ok {
			return value
		}
	}
	return ""
}

// holderName returns the shortest name that tells a credential's user from all others.
func holderName(i keydir.Issued) string { return cmp.Or(i.Name, TagOf(i, "principal"), i.Profile) }

func HolderNames(all []keydir.Issued) []string { return sorted.Set(slice.Map(all, holderName)) }

// PrintedName returns the name under which cotalctl users lists a credential of a contract, such as "agent local.alice.UID".
func PrintedName(c *contract.Contract, i keydir.Issued) string {
	var values []string
	for _, param := range cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params {
		if value := TagOf(i, param.Name); subject.IsToken(value) && param.Default != contract.DefaultUserKey {
			values = append(values, value)
		}
	}
	return strings.TrimSpace(i.Profile + " " + strings.Join(values, "."))
}

func Keys(creds []keydir.Issued) []string {
	return sorted.Set(slice.Map(creds, func(i keydir.Issued) string { return i.User }))
}

func Describe(i keydir.Issued) string {
	tags := TagsWithout(i, "profile:", "space:", "principal:") // the line already shows these
	until := "with no expiry,"
	if i.Expires != credential.Never {
		until = "until " + time.Unix(i.Expires, 0).UTC().Format(time.RFC3339) + ","
	}
	return strings.Join(append(append([]string{i.Profile}, tags...), "of user", i.User+",", until), " ")
}
