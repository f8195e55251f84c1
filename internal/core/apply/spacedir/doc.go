// Package spacedir owns cotalctl apply and cotalctl callout provision for a space directory. Start in apply.go.
//
// Package jwtplan decides about profiles and users, and package target about streams and consumers. This package gives them the directory's
// accounts and records, and orders the writes so that the next run can finish a killed run.
//
// A store is a stream or a bucket. A listed user is one whom the policy names. The callout is a space's NATS auth callout service, and its
// sentinel is a credential without permissions, which a client presents to reach that service.
//
// A plan must not write or push anything that the directory has not recorded already. The package must not print a plan or ask for consent; package
// rollout does that.
package spacedir
