package conf

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// calloutSetting is one setting that the callout needs in the server configuration.
type calloutSetting struct {
	block, key string // block is "" at the top level
	had        *natsconf.Node
	lines      []string
}

// hasValues reports whether n holds exactly the strings in want, in any order.
func hasValues(n *natsconf.Node, want ...string) bool {
	got := slice.Map(n.Items(), (*natsconf.Node).Text)
	return slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}

// missing returns the callout settings that s lacks. The account comes before the block that refers to it.
func (r *calloutRollout) missing(s *config) (out []calloutSetting) {
	user, account := r.secrets.User(), s.block(calloutAccount)
	if !s.hasCalloutAccount() || !hasValues(account.Get(usersKey).Items()[0].Get("nkey"), user) {
		out = append(out, calloutSetting{"accounts", calloutAccount, account, enclose(calloutAccount+": {", enclose("users: [{", []string{
			"nkey: " + user,
			calloutPermissions(),
			`allowed_connection_types: ["STANDARD", "WEBSOCKET"]`}, "}]"), "}")})
	}
	users := append([]string{user}, r.exempt...)
	if n := s.callout(); !hasValues(n.Get("issuer"), r.secrets.Issuer()) || !hasValues(n.Get("xkey"), r.secrets.Curve()) ||
		!hasValues(n.Get("auth_users"), users...) || !hasValues(n.Get("allowed_accounts"), calloutAccount) {
		out = append(out, calloutSetting{"authorization", "auth_callout", n, enclose("auth_callout: {", []string{
			"account: " + calloutAccount, "issuer: " + r.secrets.Issuer(), "xkey: " + r.secrets.Curve(),
			"auth_users: " + quoted(users),
			"allowed_accounts: [" + calloutAccount + "] # the users of all other accounts log in as before"}, "}")})
	}
	if n := s.Root.Get("authorization", "timeout"); n != nil && tooShort(n) {
		out = append(out, calloutSetting{"authorization", "timeout", n, []string{fmt.Sprint("timeout: ", calloutsetup.AuthTimeout)}})
	}
	if n := s.Root.Get("max_control_line"); !n.Unknown() && n.Int() < calloutsetup.ControlLine {
		out = append(out, calloutSetting{"", "max_control_line", n, []string{fmt.Sprint("max_control_line: ", calloutsetup.ControlLine)}})
	}
	return out
}

// tooShort reports whether an auth timeout, in seconds or as a duration, is too short for a callout. Zero means the server's default.
func tooShort(n *natsconf.Node) bool {
	d, _ := time.ParseDuration(cmp.Or(n.Text(), fmt.Sprintf("%vs", n.Value)))
	return d > 0 && d < calloutsetup.AuthTimeout*time.Second
}

// planEdits finds where in the files each missing setting goes, and checks that the server would read it there.
func (r *calloutRollout) planEdits() error {
	r.change = &change{}
	var splices []splice
	for _, set := range r.missing(r.conf) {
		x, edit, err := r.conf.put(set)
		if err != nil {
			return err
		}
		splices, r.edits = append(splices, x), append(r.edits, edit)
		r.change.order = slice.AppendNew(r.change.order, x.file)
		if r.want.Write {
			r.result.Change("~ %s", edit.Where)
		} else {
			r.result.Note("edit by hand, or add --write: " + edit.Where)
		}
	}
	r.change.texts = r.conf.spliced(splices)
	next, err := r.conf.with(r.change.texts)
	if err != nil || len(r.missing(next)) > 0 || !slices.Equal(otherLogins(next), otherLogins(r.conf)) {
		return refusal(r.conf.Root.At, "the callout cannot be added without changing something else",
			"write accounts and authorization as plain blocks, without variables")
	}
	if refused := next.Refusals(); len(refused) > 0 {
		return refusal(r.conf.Root.At, "the server would not start: "+refused[0].Reason, "cotalctl audit "+show.Word(r.Path)+" says more")
	}
	return nil
}

func otherLogins(s *config) (out []string) {
	for _, u := range s.Users() {
		if u.Account != calloutAccount {
			out = append(out, u.Account+" "+u.ID.Text())
		}
	}
	slices.Sort(out)
	return out
}

// put replaces a setting, or adds it to the existing block. A second block would silently override the first.
func (s *config) put(set calloutSetting) (splice, calloutsetup.Setting, error) {
	say := func(span *natsconf.Span, what string) calloutsetup.Setting {
		line := natsconf.Position(span.File, s.texts[span.File], span.From).Line
		return calloutsetup.Setting{Where: fmt.Sprintf("%s:%d: %s", span.File, line, what), Lines: set.lines}
	}
	block := s.Root.Get(set.block)
	switch span := s.spanOf(set.had); {
	case span != nil:
		text := s.texts[span.File]
		indent := strings.Repeat(" ", span.From-lineStart(text, span.From))
		return splice{span.File, span.From, span.End, strings.Join(set.lines, lineEnd(text)+indent)}, say(span, "replace "+set.key), nil
	case set.had != nil:
		return splice{}, calloutsetup.Setting{}, refusal(set.had.At, set.key+" has to change, and cannot be edited here", "remove it first")
	case block.IsBlock() && s.spans[block] != nil:
		return s.atTop(s.spans[block], set.lines), say(s.spans[block], "add "+set.key+" inside the "+set.block+" block"), nil
	case block != nil:
		return splice{}, calloutsetup.Setting{}, notExtensible(block)
	case set.block != "":
		set.lines = enclose(set.block+" {", set.lines, "}")
	}
	return s.atEnd(set.lines), calloutsetup.Setting{Where: s.path + ": add " + set.key + " at the end", Lines: set.lines}, nil
}

// spanOf returns the text range of a node, or nil. It also finds a scalar value that is on the same line as its key.
func (s *config) spanOf(n *natsconf.Node) *natsconf.Span {
	if n == nil || s.spans[n] != nil {
		return s.spans[n]
	}
	text := s.texts[n.At.File]
	for _, at := range regexp.MustCompile(`"?\b`+regexp.QuoteMeta(n.Key)+`"?[ \t:=]+[^\s,;}#]+`).FindAllStringIndex(text, -1) {
		if natsconf.Position(n.At.File, text, at[0]).Line == n.At.Line {
			return &natsconf.Span{File: n.At.File, From: at[0], End: at[1]}
		}
	}
	return nil
}
