package app

import "strings"

// Arguments that several examples share. They name the principal that ExampleStart sets up, an endpoint, and a handle.
const (
	ExampleAgent = "--set owner=local --set actor=alice \\\n  --set uid=aaaaaaaaaaaaaaaaaaaaaaaaaa"
	ExampleServe = "echo '{name: com.acme.deploy, instance: a1a1a1a1a1a1a1a1a1a1a1a1a1,\n" +
		"  epoch: \"0\", commands: [{name: status, class: ephemeral, targets: [untargeted]}]}' > serve.yaml"
	ExampleHandle = `echo '{"v": 1, "id": "h-1", "space": "main", "issuer": {"keyId": "acme-1"},
  "holder": {"id": "local.alice", "lifecycleUid": "aaaaaaaaaaaaaaaaaaaaaaaaaa"},
  "grants": [{"endpoint": "com.acme.deploy", "commands": [{"name": "status"}]}],
  "iat": 1790000000000, "exp": 1790086400000, "sturdy": true, "sig": "c2ln"}' > handle.json`
	ExampleDraft = `echo '{"id": "h-1", "space": "main", "issuer": {"keyId": "acme-1"}, "sturdy": true,
  "holder": {"id": "local.alice", "lifecycleUid": "aaaaaaaaaaaaaaaaaaaaaaaaaa"},
  "grants": [{"endpoint": "com.acme.deploy", "commands": [{"name": "status"}]}]}' > draft.json`
)

// PolicyStart lists the commands that take a new user from an empty folder to a running server.
var PolicyStart = []string{
	"cotalctl init policy.yaml",
	"cotalctl apply policy.yaml --yes",
	"cotalctl mint web --set user=alice -o web.creds",
	"cotalctl broker run",
}

// ExampleStart sets up the space that ExamplesInSpace need.
var ExampleStart = []string{
	"cotalctl provision space main",
	"cotalctl mint agent " + ExampleAgent + " -o alice.creds",
	"cotalctl broker run &",
}

// Examples formats command lines for a help text. They are indented, so kong does not wrap them. TestExamples runs each in an empty folder.
func Examples(lines ...string) string {
	return "Example:\n\n" + Indented(lines)
}

// InSpaceHeading is the heading above the examples of [ExamplesInSpace].
const InSpaceHeading = "Example, in the space that \"cotalctl help help\" sets up:"

// ExamplesInSpace are examples that run after ExampleStart.
func ExamplesInSpace(lines ...string) string {
	return InSpaceHeading + "\n\n" + Indented(lines)
}

// Indented joins lines so that kong does not wrap them.
func Indented(lines []string) string {
	return "    " + strings.ReplaceAll(strings.Join(lines, "\n"), "\n", "\n    ")
}
