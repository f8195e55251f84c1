// Package brokerfacts_test measures, on the linked nats-server, the facts of docs/broker-facts.md that no other package tests.
// It also checks that the tests which the page names exist, and that citations of the page lead to one of its headings.
// It holds tests only.
package brokerfacts_test
