package flags

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

// ConsentFlag is for the commands that have --force for the harms of their plan.
type ConsentFlag struct {
	ForceOnly []string `sep:"none" help:"Agree to just one harm of the plan, by the word that a refusal prints; repeatable." placeholder:"WORD"`
}

// Offer prints the refused command again, with consent to the harms among its items and to no other.
func (f ConsentFlag) Offer(a *app.App, items []apply.Item) {
	words := slice.Filter(apply.Words(items), func(word string) bool { return !slices.Contains(f.ForceOnly, word) })
	if len(words) == 0 {
		return
	}
	args := a.Args
	var operands []string
	if end := slices.Index(args, "--"); end >= 0 {
		operands = args[end:]
		args = args[:end]
	}
	apply.Write(a.Screen(), "To agree to that harm and to no other:", "  cotalctl"+quoted(args)+ForceOnly(words)+quoted(operands))
}

// quoted returns arguments for a shell, each after a space. URLs with a login become a placeholder.
func quoted(args []string) (text string) {
	for i, arg := range args {
		flag, _, joined := strings.Cut(arg, "=")
		isURL := strings.Contains(arg, "://") || flag == "--server" || i > 0 && args[i-1] == "--server"
		switch {
		case !strings.Contains(arg, "@"):
		case isURL && joined && strings.HasPrefix(flag, "--"):
			arg = flag + "=URL"
		case isURL:
			arg = "URL"
		}
		text += " " + show.Word(arg)
	}
	return text
}

// ForceOnly returns the flags that agree to some harms, each after a space.
func ForceOnly(words []string) (text string) {
	for _, word := range words {
		text += " --force-only " + show.Word(word)
	}
	return text
}
