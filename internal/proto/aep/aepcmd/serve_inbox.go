package aepcmd

import (
	"errors"
	"net/url"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
)

// aepInboxFlags configure which requests count as dangerous, and whom aep serve notifies by webhook.
type aepInboxFlags struct {
	Dangerous []string `group:"Requests to people:" help:"Mark a request as dangerous if it contains one of these names." placeholder:"NAME"`
	Calls     string   `group:"Requests to people:" type:"path" help:"Notify the people in this file by webhook when a request waits." placeholder:"FILE"`
	PublicURL string   `group:"Requests to people:" name:"public-url" help:"Address of the page, shown in notifications and at startup." placeholder:"URL"`
}

func (f aepInboxFlags) configure(config *aepd.Config) error {
	config.Dangerous, config.Calls.PublicURL = f.Dangerous, f.PublicURL
	if u, err := url.Parse(f.PublicURL); f.PublicURL != "" &&
		(err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.User != nil || u.RawQuery != "" || u.Fragment != "") {
		return exit.Usage(errors.New("--public-url must be an http or https URL without user, query or fragment"),
			"every notification includes this URL, so it must contain no token")
	}
	if f.Calls == "" {
		return nil
	}
	text, err := source.ReadFile(f.Calls)
	if err != nil {
		return err
	}
	if config.Calls.People, err = calls.ParsePeople(show.Path(f.Calls), text); err != nil {
		return exit.Usage(err, "see cotalctl explain aep#notifications")
	}
	return nil
}
