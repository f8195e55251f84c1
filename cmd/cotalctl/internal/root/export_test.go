package root

// The tests that use package rig are in package root_test, because rig imports root. Some of them read the grammar.

type CLI = cli

const PolicyFlag = policyFlag

var Grammar = grammar
