//go:build integration

package fitness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var brokenNats = flag.Bool("broken-nats", false, "TestBrokenSpace runs the nats command of a hint, in place of sending its request")

// curePatience is how long a remedy may take to work. An election can take 20 s, and a takeover of the services 15 s.
const curePatience = 30 * time.Second

// diagnosis is a run of the doctor.
type diagnosis struct {
	code   int
	report doctor.Report // empty if no server answers
	text   string
}

// doctor gives no --timeout, which would cut short the wait for an election among restarted servers.
func (s *brokenSpace) doctor(more ...string) diagnosis {
	line := "doctor -o json" + s.target() + s.systemConnection()
	if s.hasPolicy() {
		line += " --contract policy.yaml"
	}
	job := s.launch(s.t.Context(), "cotalctl", append(strings.Fields(line), more...))
	<-job.ended
	d := diagnosis{code: job.ProcessState.ExitCode(), text: job.all.String()}
	if json.Unmarshal([]byte(job.out.String()), &d.report) == nil && len(d.report.Checks) > 0 {
		var text strings.Builder
		natstest.OK(s.t, d.report.Text(&text))
		d.text = text.String()
	}
	return d
}

// failed returns the ids of the checks that fail.
func (d diagnosis) failed() (ids []string) {
	for _, c := range d.report.Checks {
		if c.Status == doctor.Fail {
			ids = slice.AppendNew(ids, c.ID)
		}
	}
	return ids
}

// complaint is all that the operator knows: a hint, the results that share it, and the servers that have answered.
type complaint struct {
	id, hint string
	results  []doctor.Result
	answered []string
	phrase   string // the part of the hint that is being followed
}

var (
	firstFailure = regexp.MustCompile(`(?m)^FAIL (D\d+)`)
	referral     = regexp.MustCompile(`^see (D\d+)`)
)

// first returns the first failure of the text report, or the one that its hint refers to.
func (d diagnosis) first() (c complaint) {
	next := firstFailure.FindStringSubmatch(d.text)
	for seen := map[string]bool{}; next != nil && !seen[next[1]]; next = referral.FindStringSubmatch(c.hint) {
		id := next[1]
		seen[id] = true
		failures := slice.Filter(d.report.Checks, func(r doctor.Result) bool { return r.ID == id && r.Status == doctor.Fail })
		if len(failures) == 0 {
			break
		}
		c = complaint{id: id, hint: failures[0].Hint}
		c.results = slice.Filter(failures, func(r doctor.Result) bool { return r.Hint == c.hint })
	}
	c.answered = slice.Map(d.report.Servers, func(s doctor.ReportServer) string { return s.Name })
	return c
}

// objects returns the names of the results' objects of a kind, such as "stream".
func (c complaint) objects(kind string) (names []string) {
	for _, r := range c.results {
		if rest, ok := strings.CutPrefix(r.Object, kind+" "); ok {
			names = slice.AppendNew(names, strings.Fields(rest)[0])
		}
	}
	return names
}

var serverInText = regexp.MustCompile(`\bn\d\b`)

// named returns the servers that a phrase is about: those in its words, else those of the results, else all.
func (s *brokenSpace) named(c complaint) (servers []int) {
	spoken := serverInText.FindAllString(c.phrase, -1)
	if strings.Contains(c.phrase, "the named server") {
		spoken = serverInText.FindAllString(c.results[0].Got, -1)
	}
	var all []int
	for i, m := range s.machines {
		all = append(all, i)
		names := func(r doctor.Result) bool {
			if spoken != nil {
				return slices.Contains(spoken, m.at.Name)
			}
			byName := r.Server != nil && *r.Server == m.at.Name
			return byName || strings.Contains(r.Object, m.at.Address())
		}
		if slices.ContainsFunc(c.results, names) {
			servers = append(servers, i)
		}
	}
	if servers == nil {
		return all
	}
	return servers
}

// missing returns the servers that have not answered the doctor.
func (s *brokenSpace) missing(c complaint) (servers []int) {
	for i, m := range s.machines {
		if !slices.Contains(c.answered, m.at.Name) {
			servers = append(servers, i)
		}
	}
	return servers
}

// errNothingToDo is the result of a step that does not apply, such as starting the missing servers while all run.
var errNothingToDo = errors.New("nothing to do")

// machineAction is what an operator does on the machines for a phrase of a hint. Changing a setting includes loading it.
type machineAction struct {
	phrase string // a regular expression
	do     func(s *brokenSpace, c complaint) error
}

var machineActions = []machineAction{
	{`start the (missing servers|servers that are down)`, (*brokenSpace).startMissing},
	{`restart (it|them|the server|this server|n\d)\b|wait until it has stopped and started again`, onNamed((*brokenSpace).restartOne)},
	{`check the room on its disk|make room`, onNamed((*brokenSpace).makeRoom)},
	{`the permissions of its store`, onNamed((*brokenSpace).openStore)},
	{`(the|their) logs? (of (this|the named) server )?says? why|see (the|their) logs?( of the named server)?`, (*brokenSpace).readLogs},
	{`add a jetstream block`, addBlock((*brokenSpace).jetStreamBlock)},
	{`add an mqtt block`, addBlock((*brokenSpace).mqttBlock)},
	{`add a websocket block`, addBlock((*brokenSpace).webSocketBlock)},
	{`raise max_file_store`, onNamed(func(s *brokenSpace, i int) error {
		s.edit(i, `max_file_store: *\d+`, "max_file_store: 64GB")
		return s.restartOne(i)
	})},
	{`raise (the limit, or close some connections|max_connections)`, onNamed(func(s *brokenSpace, i int) error {
		s.edit(i, `max_connections: *\d+`, "max_connections: 1000")
		return s.reloadOne(i)
	})},
	{`renew the certificate`, onNamed(func(s *brokenSpace, i int) error {
		s.installCertificate(i, "good")
		return nil
	})},
	{`reload it`, onNamed((*brokenSpace).reloadOne)},
	{`an election takes a few seconds`, func(*brokenSpace, complaint) error { return nil }}, // cure waits
	{`open the route`, func(s *brokenSpace, _ complaint) error {
		s.servers.Mend()
		return nil
	}},
	{`put account \S+ back into the configuration`, func(s *brokenSpace, _ complaint) error {
		if s.sharedCopy == "" {
			return errors.New("the accounts are not in a configuration")
		}
		s.write("shared.conf", s.sharedCopy)
		return nil
	}},
	{`allow that in the permissions of its cluster block`, onNamed(func(s *brokenSpace, i int) error {
		s.edit(i, regexp.QuoteMeta(denyingRoutes), "")
		return nil
	})},
	{`remove max_sub_tokens from the configuration of each server, and restart them`, func(s *brokenSpace, _ complaint) error {
		s.restart(s.all(), func(i int) { s.edit(i, `max_sub_tokens: \d+`, "") })
		return nil
	}},
	{`remove that mapping from the account`, func(s *brokenSpace, _ complaint) error {
		s.setAccount(mappingOf("", ""))
		return nil
	}},
	{`raise max_subscriptions in the limits of the account|--subscriptions of nsc edit account`, func(s *brokenSpace, _ complaint) error {
		s.setAccount(subscriptionsOf(1000))
		return nil
	}},
	{`run cotalctl callout provision again, as it was set up`, func(s *brokenSpace, _ complaint) error {
		return s.cotalctl(rig.Bounded(s.t), "callout provision logins.yaml --yes"+s.target()+s.connection())
	}},
	{`stop that process`, func(s *brokenSpace, c complaint) error {
		for name, job := range s.daemons {
			if strings.Fields(name)[0] == c.results[0].Object {
				job.kill()
				return nil
			}
		}
		return errNothingToDo
	}},
}

func onNamed(do func(s *brokenSpace, server int) error) func(*brokenSpace, complaint) error {
	return func(s *brokenSpace, c complaint) error {
		return errors.Join(slice.Map(s.named(c), func(i int) error { return do(s, i) })...)
	}
}

func addBlock(block func(*brokenSpace, int) string) func(*brokenSpace, complaint) error {
	return onNamed(func(s *brokenSpace, i int) error {
		s.servers.Processes[i].Edit(func(config string) string { return config + natstest.Limited(block(s, i)) })
		return nil
	})
}

// startMissing first ends a process that hangs or is shutting down. It leaves alone a server that runs well, and is only cut off.
func (s *brokenSpace) startMissing(c complaint) error {
	down := slice.Filter(s.missing(c), func(i int) bool {
		p := s.servers.Processes[i]
		leaving := strings.Contains(p.Log(), "lame duck mode")
		return p.Ended() || p.Frozen() || leaving
	})
	if len(down) == 0 {
		return errNothingToDo
	}
	return errors.Join(slice.Map(down, s.restartOne)...)
}

func (s *brokenSpace) restartOne(server int) error {
	s.servers.Processes[server].Kill()
	return s.startAgain(server)
}

func (s *brokenSpace) reloadOne(server int) error {
	p := s.servers.Processes[server]
	if p.Ended() || p.Frozen() {
		return fmt.Errorf("%s does not run", p.Name())
	}
	p.Reload()
	return nil
}

func (s *brokenSpace) makeRoom(server int) error {
	s.fillDisks([]int{server}, false)
	return nil
}

func (s *brokenSpace) openStore(server int) error {
	openUp(s.machines[server].store)
	return nil
}

// readLogs acts only on the errors of the system that need no knowledge of NATS.
func (s *brokenSpace) readLogs(c complaint) error {
	var results []error
	for _, i := range s.named(c) {
		switch log := s.servers.Processes[i].Log(); {
		case strings.Contains(log, "permission denied"):
			results = append(results, s.openStore(i), s.restartOne(i))
		case strings.Contains(log, "file too large"): // as a full disk looks here
			results = append(results, s.makeRoom(i), s.restartOne(i))
		}
	}
	if results == nil {
		return errNothingToDo
	}
	return errors.Join(results...)
}

// hintStep is a command or a phrase, and its place in a hint.
type hintStep struct {
	from, to int
	action   *machineAction // nil for a command
}

var (
	hintCommandStart = regexp.MustCompile(`\b(cotalctl|nats) [a-z]`)
	hintCommandEnd   = regexp.MustCompile(`[,;:.)]( |$)`)
	hintPlainWord    = regexp.MustCompile(`^[a-z]+$`)
	hintPlaceholder  = regexp.MustCompile(`^[A-Z_]+$`)
	newAlternative   = regexp.MustCompile(`\bor\b|; (if|remove one|start a new)\b`)
	warningOfLoss    = regexp.MustCompile(`\b(lost|loses)\b`)

	// hintCommandWords are the plain words that continue a command. Any other, unless it is a flag's value, belongs to the sentence.
	hintCommandWords = strings.Fields(`cotalctl apply provision space main shop mint callout plane services serve evictor broker run doctor
		principal activate worker
		nats server cluster account stream consumer purge rm edit resume backup restore`)
	switchFlags = strings.Fields(`--yes --plan --force -f --stored --active --offline --write --tlsfirst`)
)

// commandLength returns the length of the command with which a text starts.
func commandLength(text string) int {
	if end := hintCommandEnd.FindStringIndex(text); end != nil {
		text = text[:end[0]]
	}
	words := strings.Split(text, " ")
	for i := 1; i < len(words); i++ {
		isValue := strings.HasPrefix(words[i-1], "-") && !slices.Contains(switchFlags, words[i-1])
		isProse := hintPlainWord.MatchString(words[i]) && !slices.Contains(hintCommandWords, words[i])
		if isProse && !isValue {
			return len(strings.Join(words[:i], " "))
		}
	}
	return len(text)
}

// alternatives splits a hint into lists of steps, of which the operator needs one.
func alternatives(hint string) (all [][]hintStep) {
	var steps []hintStep
	for _, at := range hintCommandStart.FindAllStringIndex(hint, -1) {
		steps = append(steps, hintStep{from: at[0], to: at[0] + commandLength(hint[at[0]:])})
	}
	for i, action := range machineActions {
		for _, at := range regexp.MustCompile(action.phrase).FindAllStringIndex(hint, -1) {
			steps = append(steps, hintStep{at[0], at[1], &machineActions[i]})
		}
	}
	slices.SortFunc(steps, func(a, b hintStep) int { return a.from - b.from })
	end := 0
	for _, step := range steps {
		if step.from < end {
			continue
		}
		if all == nil || newAlternative.MatchString(hint[end:step.from]) {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], step)
		end = step.to
	}
	return all
}

// follow does the first alternative of a hint that can be done.
func (s *brokenSpace) follow(c complaint) error {
	var failures []error
	for _, steps := range alternatives(c.hint) {
		err := s.followSteps(c, steps)
		if err == nil {
			if warningOfLoss.MatchString(c.hint[:steps[0].from]) {
				for _, stream := range c.objects("stream") {
					s.destroyed(stream)
				}
			}
			return nil
		}
		failures = append(failures, err)
	}
	return cmp.Or(errors.Join(failures...), errors.New("the hint names nothing to do"))
}

func (s *brokenSpace) followSteps(c complaint, steps []hintStep) error {
	result := errNothingToDo
	for _, step := range steps {
		text := c.hint[step.from:step.to]
		var err error
		if step.action != nil {
			c.phrase = text
			err = step.action.do(s, c)
		} else {
			err = s.runPrinted(c, strings.Fields(text))
		}
		s.t.Logf("the operator follows %q: %v", text, cmp.Or(err, errors.New("done")))
		if err == nil {
			result = nil
		} else if !errors.Is(err, errNothingToDo) {
			return err
		}
	}
	return result
}

// fill returns the value of a placeholder in a command. Any other word, such as the name of a stream, stays.
func (s *brokenSpace) fill(c complaint, command []string, word string) string {
	if !hintPlaceholder.MatchString(word) {
		return word
	}
	values := map[string]string{"FILE": "policy.yaml", "LOGINS_FILE": "logins.yaml", "URL": s.urls(), "NAME": s.spaceName()}
	if command[1] == "callout" {
		values["FILE"] = "logins.yaml"
	}
	if streams := c.objects("stream"); streams != nil {
		values["STREAM"] = streams[0]
	}
	if missing := s.missing(c); missing != nil && slices.Contains(command, "peer-remove") {
		values["NAME"] = s.machines[missing[0]].at.Name
		values["SERVER"] = values["NAME"]
	}
	return cmp.Or(values[word], word)
}

// runPrinted runs a command of a hint. It adds the doctor's connection flags, and what the operator would type at a question.
func (s *brokenSpace) runPrinted(c complaint, printed []string) error {
	words := slice.Map(printed, func(word string) string { return s.fill(c, printed, strings.Trim(word, "'")) })
	if words[0] == "nats" && strings.Contains(c.hint, "as an administrator of the account") {
		return s.runNats(withFlags(words[1:], s.adminConnection()))
	}
	if words[0] == "nats" {
		return s.runNats(withFlags(words[1:], s.systemConnection()))
	}
	args := words[1:]
	var help bytes.Buffer
	root.Run(append(slices.Clone(args), "--help"), nil, &help, &help)
	if strings.Contains(help.String(), "--server=") {
		args = withFlags(args, s.connection())
	}
	if strings.Contains(help.String(), "-y, --yes") && !slices.Contains(args, "--plan") {
		args = withFlags(args, "--yes")
	}
	if strings.Contains(help.String(), "--exchange=") { // the clients know this address, and runs in parallel cannot share the default
		args = withFlags(args, "--exchange "+s.exchange)
	}
	if args[0] == "broker" {
		return errors.New("the servers are stock ones")
	}
	if slices.Contains(args, "serve") || slices.Contains(args, "evictor") {
		_, err := s.serve(args, curePatience)
		return err
	}
	return s.launch(rig.Bounded(s.t), "cotalctl", args).wait()
}

// withFlags appends those flags, each with its value, that a command lacks.
func withFlags(args []string, flags string) []string {
	for _, one := range strings.Split(" "+flags, " --")[1:] {
		words := strings.Fields("--" + one)
		if !slices.Contains(args, words[0]) {
			args = append(args, words...)
		}
	}
	return args
}

// runNats runs a nats command, or sends its request. The operator no longer lists a server that it has removed.
func (s *brokenSpace) runNats(args []string) (err error) {
	if *brokenNats {
		err = s.launch(rig.Bounded(s.t), natstest.Must(binaries.Nats())(s.t), withFlags(args, "--force")).wait()
	} else {
		err = s.sendAsNats(args)
	}
	if err == nil && strings.HasPrefix(strings.Join(args, " "), "server cluster peer-remove") {
		s.listed = slices.DeleteFunc(s.listed, func(i int) bool { return s.machines[i].at.Name == args[3] })
	}
	return err
}

// natsRequests has the subject and the body of each nats command. $1 and $2 are its arguments.
var natsRequests = map[string][2]string{
	`server cluster peer-remove (\S+)`:       {"$$JS.API.SERVER.REMOVE", `{"peer":"$1"}`},
	`server account purge (\S+)`:             {"$$JS.API.ACCOUNT.PURGE.$1", ""},
	`stream cluster peer-remove (\S+) (\S+)`: {"$$JS.API.STREAM.PEER.REMOVE.$1", `{"peer":"$2"}`},
	`stream purge (\S+)`:                     {"$$JS.API.STREAM.PURGE.$1", ""},
	`stream rm (\S+)`:                        {"$$JS.API.STREAM.DELETE.$1", ""},
	`consumer resume (\S+) (\S+)`:            {"$$JS.API.CONSUMER.PAUSE.$1.$2", ""},
	`consumer rm (\S+) (\S+)`:                {"$$JS.API.CONSUMER.DELETE.$1.$2", ""},
}

func (s *brokenSpace) sendAsNats(args []string) error {
	line := strings.Join(args, " ")
	value := func(name string) string {
		if i := slices.Index(args, name); i >= 0 {
			return args[i+1]
		}
		return ""
	}
	var login []nats.Option
	if file := value("--creds"); file != "" {
		login = append(login, nats.UserCredentials(s.path(file)))
	}
	if file := value("--nkey"); file != "" {
		login = append(login, natstest.Must(nats.NkeyOptionFromSeed(s.path(file)))(s.t))
	}
	if prefix := value("--inbox-prefix"); prefix != "" {
		login = append(login, nats.CustomInboxPrefix(prefix))
	}
	for pattern, request := range natsRequests {
		command := regexp.MustCompile("^" + pattern + " .*")
		if !command.MatchString(line) {
			continue
		}
		return eventually(curePatience, func() error { // the operator tries again during an election
			ctx, cancel := context.WithTimeout(s.t.Context(), clientPatience)
			defer cancel()
			nc, err := s.dial(ctx, value("--server"), login...)
			if err != nil {
				return err
			}
			defer nc.Close()
			answer, err := nc.RequestWithContext(ctx, command.ReplaceAllString(line, request[0]), []byte(command.ReplaceAllString(line, request[1])))
			if err == nil && bytes.Contains(answer.Data, []byte(`"error":`)) {
				return errors.New(string(answer.Data))
			}
			return err
		})
	}
	return fmt.Errorf("the request of nats %s is not known", line)
}

// errDataLost marks a remedy after which the clients work, but miss messages.
var errDataLost = errors.New("messages from before the harm are gone")

// cure follows a hint, and returns nil once the clients work and find their messages.
func (s *brokenSpace) cure(c complaint) error {
	if err := s.follow(c); err != nil {
		return fmt.Errorf("it cannot be followed: %w", err)
	}
	return eventually(curePatience, func() error {
		if err := s.use(); err != nil {
			return fmt.Errorf("the clients still fail: %w", err)
		}
		if err := s.try(s.readKept, s.readUnread); err != nil {
			return fmt.Errorf("%w: %w", errDataLost, err)
		}
		return nil
	})
}

func TestHintAlternatives(t *testing.T) {
	t.Parallel()
	for hint, want := range map[string][][]string{
		"find out who did it": nil,
		"cotalctl provision space main --server nats://a:1,nats://b:2 creates it again, empty": {
			{"cotalctl provision space main --server nats://a:1,nats://b:2"}},
		"add an mqtt block to the configuration and restart it, or give --mqtt to cotalctl broker run": {
			{"add an mqtt block", "restart it"}, {"cotalctl broker run"}},
		"start the missing servers; if one is gone: cotalctl mint --repair servers -o r.creds, then nats server cluster peer-remove n2 as a user": {
			{"start the missing servers"}, {"cotalctl mint --repair servers -o r.creds", "nats server cluster peer-remove n2"}},
		"cotalctl apply FILE --plan shows it": {{"cotalctl apply FILE --plan"}},
	} {
		var got [][]string
		for _, steps := range alternatives(hint) {
			got = append(got, slice.Map(steps, func(step hintStep) string { return hint[step.from:step.to] }))
		}
		if diff := gocmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", hint, diff)
		}
	}
}
