// Package codec encodes a loaded contract as bytes and decodes it, so that a command need not parse and check the YAML of a shipped
// contract. It does not validate contracts: only loaded ones are encoded. Start in format.go.
package codec
