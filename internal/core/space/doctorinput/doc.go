// Package doctorinput builds the doctor's input from a contract and a space directory: what to expect on every server, and short-lived
// credentials to inspect the space with, which are never written to disk. Start at [New] in case.go. [Rounds] connects and runs the doctor.
//
// The doctor (package doctor) gathers a snapshot of the servers, and judges it with numbered checks such as D046. Package space defines the
// words for a space and its directory. These recur here too:
//   - A shape (Expect.Shape) is the streams and consumers that a contract declares for one space. It is nil unless the directory has the space.
//   - An enforcement is the input of check D046: how the servers and the callout differ from the policy, or why that is unknown.
//   - Remedies are the parts from which hints build commands. Reach is the flags that lead cotalctl to the directory and the servers.
//   - A fixture is a sample credential that a contract defines. A principal is a user with a lifecycle: an agent or a person.
package doctorinput

// ClientName is the connection name of the doctor.
const ClientName = "cotalctl doctor"
