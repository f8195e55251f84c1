package doctor

import (
	"fmt"
	"strings"
)

// judgeAuthTimeout (D017) checks that each server waits long enough for the auth callout.
func judgeAuthTimeout(j *judging) []Result {
	need := j.expect.AuthTimeout
	if need <= 0 {
		return nil
	}
	return j.perServing(fmt.Sprintf(">= %v", need), func(m *member) (string, Status, string) {
		got := m.varz.AuthTimeout.String()
		if m.varz.AuthTimeout >= need {
			return got, Pass, ""
		}
		return got, Fail, fmt.Sprintf("set timeout: %v in the authorization block of this server: the callout's answer expires with it", need.Seconds())
	})
}

// judgeSystemAccount (D018) checks that all servers have the same system account and trust the same operators.
func judgeSystemAccount(j *judging) []Result {
	account, operator := j.expect.SystemAccount, j.expect.Operator
	groups := groupByValue(j.usable(), func(m *member) string { return m.varz.SystemAccount })
	if account == "" && len(groups) > 0 {
		account = groups[0].value
	}
	if user, _ := j.snap.User.good(j.snap.Connected.ID); user != nil && j.expect.SystemAccount == "" {
		account = user.Account // the account that the answers arrived in
	}
	trusted := operator
	groups = groupByValue(j.usable(), func(m *member) string { return strings.Join(m.varz.Operators, ", ") })
	if trusted == "" && len(groups) > 0 {
		trusted = groups[0].value
	}
	want := "one on every server, and the same operators"
	if j.expect.SystemAccount != "" {
		want = account + ", and the same operators"
	}
	if operator != "" {
		want = strings.TrimSuffix(want, "the same operators") + "operator " + operator + " alone"
	}
	return j.perServing(want, func(m *member) (string, Status, string) {
		var f verdict
		if m.varz.SystemAccount != account {
			f.fail("system account "+orNone(m.varz.SystemAccount), "set system_account: "+account+" on this server and restart it")
		}
		if got := strings.Join(m.varz.Operators, ", "); got != trusted && (got == "" || got != j.expect.Signer) {
			f.fail("trusts operator "+orNone(got),
				"set operator on this server to the JWT of "+orNone(trusted)+" and restart it: another operator can issue any account")
		}
		return f.row(orNone(m.varz.SystemAccount))
	})
}
