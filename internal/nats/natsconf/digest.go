package natsconf

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
)

// Digest returns the config_digest that a server reports while it runs on this configuration with the same environment variables.
func (c *Config) Digest() (string, error) {
	sum := sha256.New()
	if err := json.NewEncoder(sum).Encode(c.Root.digested()); err != nil {
		return "", fmt.Errorf("digest of %s: %w", c.path, err)
	}
	return fmt.Sprintf("sha256:%x", sum.Sum(nil)), nil
}

func (n *Node) digested() any {
	if n.Value != nil {
		return n.Value
	}
	if n.List {
		list := []any{}
		for _, child := range n.Children {
			list = append(list, child.digested())
		}
		return list
	}
	block := map[string]any{}
	for _, child := range n.Children {
		block[child.Key] = child.digested()
	}
	return block
}
