package doctor_test

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/doctor"
)

// A server must start with each JetStream setting that a hint names, placed in the block that the hint names.
func TestSettingsOfHints(t *testing.T) {
	named := regexp.MustCompile(`^(?:raise|set) (\w+) in (the limits of )?this server's jetstream block(?: to (\S+))?`)
	tried := 0
	for _, f := range settingsFaults() {
		s := recorded(t)
		f.edit(s)
		for _, c := range doctor.Judge(s, doctor.Floors{}, f.expect).Checks {
			if c.ID != "D008" || c.Status != doctor.Fail {
				continue
			}
			m := named.FindStringSubmatch(c.Hint)
			if m == nil {
				t.Errorf("%s: hint, got %q, want a setting and its block", f.name, c.Hint)
				continue
			}
			value := m[3]
			if value == "" {
				value = "1000"
			}
			block := fmt.Sprintf("%s: %q", m[1], value)
			if regexp.MustCompile(`^\d+$`).MatchString(value) {
				block = m[1] + ": " + value
			}
			if m[2] != "" {
				block = "limits { " + block + " }"
			}
			if err := (&server.Options{}).ProcessConfigString("jetstream { " + block + " }"); err != nil {
				t.Errorf("%s: %s: %v", f.name, block, err)
			}
			tried++
		}
	}
	if tried < 6 {
		t.Errorf("%d hints were tried, want those of every limit", tried)
	}
}
