package matrix

import (
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Contract is a loaded contract or policy. Its Profiles are keyed by name, and its method Topology("") returns the default topology.
// It is not changed after loading, so goroutines can share it.
type Contract = contract.Contract

// Profile is a kind of user. Its Params say which values a user needs.
type Profile = contract.Profile

// Param is a parameter of a profile.
type Param = contract.Param

// Type is the type of a parameter.
type Type = contract.Type

// Grammar says which texts a parameter accepts.
type Grammar = contract.Grammar

// Topology places the profiles and stores of a contract in accounts.
type Topology = contract.Topology

// Row is one line of the matrix: an operation, and the profiles that may perform it.
type Row = contract.Row

// Cond is a condition on parameters under which a row applies.
type Cond = contract.Cond

// Each repeats a row for the elements of a list.
type Each = contract.Each

// Template is a text with placeholders for parameters.
type Template = contract.Template

// Node is a JSON value whose strings are templates.
type Node = contract.Node

// Bound is a set of subjects that permissions must stay within.
type Bound = contract.Bound

// Resource is a stream, bucket or object store.
type Resource = contract.Resource

// Record is the type of a parameter that has several fields or cases.
type Record = contract.Record

// Kind is a kind of entry in a bucket.
type Kind = contract.Kind

// Invariant is a rule that the audit checks for a contract.
type Invariant = contract.Invariant

// Problem is one error in a file, with its position and a hint.
type Problem = problem.Problem

// Problems is the error that loading and compiling return for faulty input. Get it with [errors.As].
type Problems = problem.Problems

// Pos is a file, a line and a column.
type Pos = problem.Pos
