package root_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func cbqsReference(t *testing.T) string {
	t.Helper()
	page, err := docs.Files.ReadFile("reference/cbqs.md")
	natstest.OK(t, err)
	return string(page)
}

func TestCBQSReferenceHasEveryTagDomainAndCode(t *testing.T) {
	wanted := []string{
		cbqs.DomainGrant, cbqs.DomainProof, cbqs.DomainReceipt, cbqs.DomainGenesis, cbqs.DomainRecord, cbqs.DomainRecordsDigest,
	}
	for _, m := range cbqs.Methods() {
		wanted = append(wanted, fmt.Sprintf("\n| %d | `%s` |", m.Tag, m.Name))
	}
	for code := cbqs.Code(3900); code < 4000; code++ {
		if name, _, _ := strings.Cut(code.Error(), " "); code.Known() {
			wanted = append(wanted, fmt.Sprintf("%d `%s`", uint16(code), name))
		}
	}
	page := strings.ReplaceAll(cbqsReference(t), "\n`", " `") // a line may break between a code and its name
	for _, text := range wanted {
		if !strings.Contains(page, text) {
			t.Errorf("the page lacks %q", text)
		}
	}
}
