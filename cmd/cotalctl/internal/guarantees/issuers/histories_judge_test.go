//go:build integration && unix

package issuers

import (
	"crypto/rand"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func (h *history) logInAs(m member) *nats.Conn {
	return h.logInAt(h.url(), append(loginOptions{h.now.proof(m), nats.UserInfo(rand.Text(), "")}, h.sentinel...))
}

// judge lets everybody log in. With keeps, nobody may have lost their login since the last step.
func (h *history) judge(keeps bool) {
	admitted := map[member]bool{}
	var wanted []string // the doctor must fail, and say one of these
	for _, m := range members {
		if nc := h.logInAs(m); nc != nil {
			admitted[m] = true
			nc.Close()
		}
		h.counts.add("logins")
		then, wasRevoked := h.revoked[m]
		rule := h.now.ruleFor(m)
		switch {
		case then != nil && admitted[m]:
			wanted = append(wanted, h.returned(m, then)...)
		case then != nil:
			h.counts.add("logins of revoked people refused")
		case admitted[m] || wasRevoked:
		case keeps && h.admitted[m]:
			h.t.Fatalf("%s no longer logs in, and the plan has not said so", m.id)
		case rule != nil && rule["refuse"] == nil:
			wanted = append(wanted, "admits nobody by rule|refuses some logins by rule "+rule["id"].(string))
		case !m.first && h.isShadowed(m):
			wanted = append(wanted, "admits nobody by rule")
		}
	}
	h.admitted = admitted
	h.wantOfDoctor(sorted.Set(wanted))
}

// isShadowed reports whether the provisioned rule of a person's issuer has no conditions, and stands behind one that refuses all.
func (h *history) isShadowed(m member) bool {
	return slices.ContainsFunc(h.now.granting(), func(rule object) bool {
		return rule["issuer"] == m.kind && rule["when"] == nil && strings.HasPrefix(rule["id"].(string), "ALL-")
	})
}

// returned judges the login of a revoked person. It is wrong, but in the two cases that the manual names.
func (h *history) returned(m member, then *design) (doctorSays []string) {
	if m.kind == bearers {
		was := then.bearer(m)
		is := h.now.bearer(m)
		if was["name"] != is["name"] && was["sha256"] != is["sha256"] {
			return nil // it is a new identity
		}
	}
	stillListed := slices.ContainsFunc(h.listed, func(item string) bool {
		return strings.Contains(item, " subject="+subject.Encode(then.subject(m))+" ")
	})
	if h.hasRecords || stillListed {
		h.t.Fatalf("the revoked %s logs in", m.id)
	}
	h.counts.add("returns at an instance without records, from a file without the revocation")
	return []string{"lacks the revoked"}
}

func (h *history) wantOfDoctor(patterns []string) {
	if len(patterns) == 0 {
		return
	}
	var report outcome
	natstest.Until(h.t, "the service to report its new rules", func() bool {
		report = directory{h.site}.doctor()
		return !report.says(" has other ") && !report.says("another version") && !report.says("keeps its old rules")
	})
	h.counts.add("doctors")
	for _, pattern := range patterns {
		found := regexp.MustCompile(pattern).FindString(report.text)
		if found == "" || report.code == 0 && !strings.HasPrefix(found, "refuses some") {
			h.t.Fatalf("the doctor exits with %d, and should say %q", report.code, pattern)
		}
	}
}
