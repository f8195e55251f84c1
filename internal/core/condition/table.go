package condition

// Condition is a lasting state of a space directory that matters to later commands.
type Condition int

// The conditions, in the order in which they are read. If several refuse a command, the first gives the message.
const (
	ExternalOperator    Condition = iota // the directory is under an operator that it does not own
	Migrating                            // the space has moved, or is being moved or restored
	NoServer                             // the run reaches no server, but earlier runs named some
	NoConfiguredServer                   // the run reaches no server, but broker config has configured some
	ReplicasElsewhere                    // the run goes to the directory's single broker, but the space is replicated
	ServersElsewhere                     // the run goes to the directory's broker, but earlier runs named other servers
	Superseded                           // the servers show that another copy of the directory has changed the space
	SupersededEarlier                    // an earlier run saw that, and this run has not compared
	RecordsLost                          // credentials without a record may be valid, after a restore or --adopt
	RecordsPartial                       // the space is older than its records of credentials
	NotPushed                            // the directory has a change of the accounts that the servers have not confirmed
	RevocationWaits                      // a revocation waits to be written into the accounts
	ApplyUnfinished                      // a run of apply has begun to change the policy, and none has finished
	Rotating                             // a signing key or the system key is being replaced
	SourceDiffers                        // the contract's files are not the version that was provisioned
	FollowsBackup                        // the space reads its contract from the copy that a backup has brought
	RevocationsToRepeat                  // a restore has undone revocations of the plane, the service that issues credentials
	SystemCredsDue                       // the system credentials have used half of their lifetime
	Relocated                            // server.conf names the files of another directory

	// Count is the number of conditions.
	Count = iota
)

// Kind is a kind of command. Every command and library call that works on a space has one.
type Kind int

// The kinds, in the order of the table's columns.
const (
	Sign            Kind = iota // mint, and the services that issue credentials
	Provision                   // provision space
	Stores                      // provision and deprovision of principals and endpoints, provision scoped, cutover
	Backup                      // space backup
	Apply                       // apply and callout provision
	Keys                        // rotate signing-key and deprovision scoped
	ReplaceSystem               // rotate system
	ReplaceOperator             // rotate operator
	RevokeKey                   // revoke with a key, a file or "*"
	RevokeByRecord              // a revocation that searches the records: by name, or with --outdated
	Move                        // space move, at the source
	Restore                     // space restore, space move at the target, and provision space --adopt
	View                        // users, who-can, report, audit and the other commands that only read
	Broker                      // broker run, broker config and up

	// Kinds is the number of kinds.
	Kinds = iota
)

// Rule is what a kind of command does in a condition.
type Rule byte

// The rules. Their values are the letters of the table.
const (
	Ignore     Rule = '-'
	Warn       Rule = 'W'
	WarnAfter  Rule = 'A' // the command warns if the condition holds at its end
	Repair     Rule = 'F' // the command ends the condition, and warns if it stops before that
	FailAfter  Rule = 'X' // the command does its work, and then fails as refused (exit code 3)
	Refuse     Rule = 'R'
	RefuseWork Rule = 'P' // as Refuse, but --plan gets only a warning
)

// row is one condition of the table.
type row struct {
	rules string // one letter for each kind, separated by spaces
	name  string // in JSON and in the manual
}

// table decides every pair of a condition and a kind. A cell refuses only where the run would do harm; see
// docs/compatibility.md#what-is-promised.
//
// The columns are: Sign Provision Stores Backup Apply Keys ReplaceSystem ReplaceOperator RevokeKey RevokeByRecord Move Restore View Broker.
var table = [Count]row{
	ExternalOperator:    {"- - - - - - R R - - - - - R", "external-operator"},
	Migrating:           {"R R R R R R R R R R R R W W", "migrating"},
	NoServer:            {"- P P R R P P P P P R P - -", "no-server"},
	NoConfiguredServer:  {"- - - - R P P P P P - - - -", "no-configured-server"},
	ReplicasElsewhere:   {"- R R R R W W - W W R R - W", "replicas-elsewhere"},
	ServersElsewhere:    {"- W W W W - - - - - W W - W", "servers-elsewhere"},
	Superseded:          {"W R - R R R R R - X R - W -", "superseded"},
	SupersededEarlier:   {"W W W W W W W W - X W - W W", "superseded-earlier"},
	RecordsLost:         {"- W - - W W - - - X - - W -", "records-lost"},
	RecordsPartial:      {"- - - - - W - - - W - - - -", "records-partial"},
	NotPushed:           {"W F W W F F F - F F - F W -", "not-pushed"},
	RevocationWaits:     {"- F F F F F F - F F F F W F", "revocation-waits"},
	ApplyUnfinished:     {"W W W W F W - - - - W - W W", "apply-unfinished"},
	Rotating:            {"- - - - - - - - - - - - - -", "rotating"},
	SourceDiffers:       {"W - W W - - - - - W - - W -", "source-differs"},
	FollowsBackup:       {"- W - - - - - - - - - A - -", "follows-backup"},
	RevocationsToRepeat: {"- - - - - - - - - - - - W W", "revocations-to-repeat"},
	SystemCredsDue:      {"- - - - - - - - - - - - - -", "system-credentials-due"},
	Relocated:           {"W F W W F F F F W W W A - W", "relocated"},
}

// String returns the condition's name.
func (c Condition) String() string { return table[c].name }

// RuleOf returns what a kind of command does in a condition. An undecided cell refuses.
func RuleOf(c Condition, k Kind) Rule {
	if rules := table[c].rules; int(2*k) < len(rules) {
		return Rule(rules[2*k])
	}
	return Refuse
}
