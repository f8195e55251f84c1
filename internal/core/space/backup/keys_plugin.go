package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"filippo.io/age"
	"filippo.io/age/plugin"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/person"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

const pluginPrefix = "AGE-PLUGIN-"

// ErrPlugin matches the failure of an age plug-in. Such a failure does not mean that the encrypted file is damaged.
var ErrPlugin = errors.New("a plug-in of age has failed")

type pluginError struct {
	name  string
	cause error
}

func (e *pluginError) Is(target error) bool { return target == ErrPlugin }

func (e *pluginError) Error() string {
	if _, missing := errors.AsType[*plugin.NotFoundError](e.cause); missing {
		return "the program age-plugin-" + e.name + " is not in PATH"
	}
	return fmt.Sprintf("age-plugin-%s has failed: %s", e.name, textfmt.Shorten(e.cause.Error(), 300))
}

// PluginFailure returns the part of an error that matches [ErrPlugin], with a hint. Other errors stay as they are.
func PluginFailure(err error) error {
	if failed, ok := errors.AsType[*pluginError](err); ok {
		return exit.Failed(failed, "a key with a plug-in needs it, and so does everybody who encrypts to that key; check that age itself works with it")
	}
	return err
}

// pluginUI lets a plug-in talk to the user. If no user is present, the plug-in's questions fail.
func pluginUI(ctx context.Context) *plugin.ClientUI {
	note := func(format string, args ...any) {
		fmt.Fprintln(person.Stderr(ctx), "cotalctl: note: "+fmt.Sprintf(format, args...))
	}
	ui := plugin.NewTerminalUI(note, note)
	if !person.Present(ctx) {
		return &plugin.ClientUI{DisplayMessage: ui.DisplayMessage}
	}
	ask := ui.RequestValue
	ui.RequestValue = func(name, prompt string, secret bool) (string, error) {
		if !secret {
			return ask(name, prompt, secret)
		}
		typed, err := person.Secret(ctx, show.Name(prompt))
		if err != nil {
			note("age-plugin-%s asks %q, but %v", name, prompt, err)
		}
		return string(typed), err
	}
	return ui
}

type pluginIdentity struct {
	*plugin.Identity
	mu *sync.Mutex // the parts of a backup are opened in parallel, but a person answers one question at a time
}

func (p pluginIdentity) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key, err := p.Identity.Unwrap(stanzas)
	if err != nil && !errors.Is(err, age.ErrIncorrectIdentity) {
		return nil, &pluginError{p.Name(), err}
	}
	return key, err
}

type pluginRecipient struct{ *plugin.Recipient }

// WrapWithLabels implements age.RecipientWithLabels.
func (p pluginRecipient) WrapWithLabels(key []byte) ([]*age.Stanza, []string, error) {
	stanzas, labels, err := p.Recipient.WrapWithLabels(key)
	if err != nil {
		return nil, nil, &pluginError{p.Name(), err}
	}
	return stanzas, labels, nil
}

// Plugins returns the names of the plug-in programs that are needed to encrypt for the recipients.
func Plugins(recipients []age.Recipient) (programs []string) {
	for _, r := range recipients {
		if p, ok := r.(pluginRecipient); ok {
			programs = append(programs, "age-plugin-"+p.Name())
		}
	}
	return programs
}
