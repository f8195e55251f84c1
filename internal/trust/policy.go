package trust

import "path/filepath"

// PolicyFile is where a directory keeps the policy of a space as it was last applied, relative to the directory.
func PolicyFile(space string) string { return filepath.Join("spaces", space, "policy.yaml") }

// WritePolicy keeps the text of the policy that is applied to a space.
func (d *Dir) WritePolicy(space string, text []byte) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	_, err := d.write(PolicyFile(space), text)
	return err
}
