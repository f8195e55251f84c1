// Package keydir owns the space directory: the keys and account JWTs of a broker, and the records of its spaces. Start in dir.go.
// It must not log in to a server, push an account, compile permissions or touch the broker's stores; it only reads a server's INFO line and
// resolver files. It takes time and randomness as arguments, and puts no seed or JWT into an error.
//
//	DIR/                                  mode 0700; every file below is 0600
//	  operator.jwt                        the operator; written last, so it marks the directory as complete
//	  system.jwt                          the system account; the seed of its signing key is not kept
//	  creds/<name>.creds                  system credentials, minted with the directory, by renewals and by rotate system
//	  rescue.creds                        a system credential that lasts for years, and may only read and push the system account, and see pushes
//	  rescue.former                       the credential that pushed the system account before rescue.creds was made
//	  keys/keys/<O|A>/<2 chars>/<key>.nk  seeds; DIR/keys is a key store of nsc (NKEYS_PATH=DIR/keys)
//	  spaces/<space>/space.yaml           contract, topology, settings, replicas
//	  spaces/<space>/account.jwt          the first account of a space
//	  spaces/<space>/account-<name>.jwt   its other accounts
//	  spaces/<space>/account….jwt.merged  which claims of that account other programs wrote, and which of its JWTs were merged
//	  spaces/<space>/callout.json         the public keys of its auth callout service
//	  spaces/<space>/plane/, plane.sock   the keys and logins of its authority plane, and the socket of the running plane
//	  spaces/<space>/users.json           its listed users, and the credentials that apply has issued to them
//	  spaces/<space>/revoked.json         how long each revocation is needed
//	  spaces/<space>/denials/             revocation sets that wait for a lock or a lease
//	  spaces/<space>/contract.json        the version in contracts/ that the space was last provisioned with, unless it is built in
//	  spaces/<space>/deployment.json      the commit that was last applied, and where credentials were delivered
//	  spaces/<space>/stores.json          the stores that the last complete run has made or found, and on which cluster
//	  spaces/<space>/origin.lock          lets a backup tell this directory from a copy
//	  spaces/<space>/not-pushed.lock      the servers have not confirmed the last change of an account
//	  spaces/<space>/superseded.lock      a run has found that another copy of the directory changed the space
//	  spaces/<space>/gap.json             the unrecorded period: a time whose records were lost, for example by a restore
//	  spaces/<space>/creds/<name>.creds   credentials kept with the space
//	  spaces/<space>/lockouts.jsonl       KV revocations: they are stored in streams, so a restore must repeat them
//	  spaces/<space>/log.jsonl            append-only log of each change, and of the doctor's result before it
//	  issued/<space>/                     one record for each minted credential, until it expires
//	  agent.json                          which kinds of new keys come from an ssh-agent, and its spare keys
//	  guest.json                          the public keys that the directory uses under an external operator
//	  servers.json                        the external servers that use these keys
//	  server.conf                         a configuration that a stock nats-server runs unchanged
//	  jetstream/, resolver/               stores of the broker
//	  lock                                held by a command that edits the directory, except a revocation
//	  accounts.lock                       held for a moment while accounts are written
//	  push.lock, overtake.lock            held while accounts are pushed and read back
//	  plane.lock                          held by the process that serves all spaces
//	  jetstream.lock, broker.json         lock and address of the broker that runs on the directory
//	  nats-server.pid                     written by a stock nats-server, which never removes it; an empty directory while
//	                                      jetstream.lock is held, so that no stock nats-server can start
//	  <program>_<pid>.ports               where a stock nats-server listens, with the mode of its umask; removed when it ends
//
// Every file is replaced atomically (file.go). A change of several files begins with a marker (….making) and ends with one commit
// point, so the next run can redo a killed run. Other programs may push an account too, so each new JWT is a three-way merge (merge.go).
//
// Terms (docs/concepts.md has more):
//
//	contract, policy  the files that say which profile (kind of client) may do what; a policy is the short form
//	space             one deployment of a contract or policy, with its own accounts, keys and streams
//	listed user       a user whom a policy names; the command apply issues, renews and revokes its credential
//	plane             the authority plane: a service that issues and revokes the credentials of a space, and lists them in its ledger
//	shared state      a space directory that is stored encrypted in git, S3 or Kubernetes; a run unpacks it, and its lease keeps other runs out
//	copy              another directory with the same keys, such as a restored backup; it supersedes this one when it pushes a new revision
//	revision          a tag in an account's JWT that counts its changes, except revocations (revision.go)
//	other writer      a program such as nsc that also pushes an account
//	"*"               the revocation of all credentials of an account that were issued up to its date
//
// Some released names cannot change, and differ from the words of the manual:
//
//	Guest           the directory is under an external operator, which cotalctl does not manage
//	GuestKey        the directory's signing key in the system account of that operator
//	Roster, Member  the record of the listed users, and one listed user
//	Issued          the record of one credential
//	Gap             an unrecorded period
//	Held            what the servers have: their JWTs of an account, or their value of a claim
//	Away            why a space is not served here: it has moved, or is being moved or restored
//	Shut, Reopen    block all connections of an account, and allow them again
//	Visitor         a restore account: a temporary account that reaches the streams of a blocked account
//	Passage         the exports and imports between those two accounts
//	Bundle          all files of one space, for a backup or a move
//	Waiting         revocation sets that are deferred, because their command could not get a lock or a lease
//	DenyOnly        add revocations to the servers' JWT and remove signing keys from it, but change nothing else
//	Agent, Offer    the source of new keys (files or an ssh-agent), and a command's options for it
//	Known           what the directory knows of its external servers
package keydir
