package diff

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// wantVerdict checks that two versions differ by a gain in at least one direction or, if harmless is set, by nothing.
func wantVerdict(t *testing.T, a, b *Side, harmless bool) {
	t.Helper()
	forth, back := Compare(a, b), Compare(b, a)
	gains := slices.Concat(forth.Gained, back.Gained)
	switch changes := slices.Concat(gains, forth.Lost, back.Lost); {
	case a.Empty() || b.Empty() || forth.Partial || len(forth.Skipped) > 0:
		t.Errorf("diff did not read everything: %q %q", forth.Unknown, forth.Skipped)
	case harmless && len(changes) > 0:
		t.Errorf("it is listed as harmless, but diff reports %v", changes)
	case !harmless && len(gains) == 0:
		t.Error("diff reports no gain in either direction: compare the setting, or list it as harmless")
	}
}

const optionsTable = "testdata/server-options.txt"

// optionRow is a line of optionsTable, with its two snippets expanded to whole configurations.
type optionRow struct{ field, verdict, before, after string }

func optionRows(t *testing.T) (rows []optionRow) {
	frame, values := "", optionValues(t)
	for line := range strings.Lines(string(must.Get(os.ReadFile(optionsTable)))) {
		words := strings.Fields(values.Replace(line))
		switch {
		case len(words) == 0 || words[0] == "#":
		case words[0] == "in":
			frame = strings.Join(words[1:], " ")
		case len(words) < 3 || !slices.Contains([]string{"compared", "harmless", "not"}, words[1]):
			t.Fatalf("%s: cannot read the line %q", optionsTable, line)
		default:
			before, after, pair := strings.Cut(strings.Join(words[2:], " "), " -> ")
			if !pair {
				before, after = "", before
			}
			whole := func(snippet string) string {
				return strings.ReplaceAll(strings.Replace(frame, "...", snippet, 1), ";", "\n") + "\n"
			}
			rows = append(rows, optionRow{words[0], words[1], whole(before), whole(after)})
		}
	}
	return rows
}

// optionValues makes the keys and files that the table's placeholders stand for.
func optionValues(t *testing.T) *strings.Replacer {
	dir, operator := filepath.ToSlash(t.TempDir()), must.Get(nkeys.CreateOperator())
	values := []string{"<dir>", dir, "<pin>", strings.Repeat("ab", 32), "<curve>", publicKey(nkeys.CreateCurveKeys),
		"<seed>", string(must.Get(must.Get(nkeys.CreateUser()).Seed()))}
	for _, n := range []string{"1", "2"} {
		must.OK(os.Mkdir(dir+"/"+n, 0o700))
		must.OK(natstest.WriteCertificate(dir+"/"+n, "localhost"))
		account, claims := publicKey(nkeys.CreateAccount), jwt.NewOperatorClaims(must.Get(operator.PublicKey()))
		claims.SigningKeys.Add(publicKey(nkeys.CreateOperator))
		sentinel := jwt.NewUserClaims(publicKey(nkeys.CreateUser))
		sentinel.BearerToken = true
		values = append(values, "<cert"+n+">", fmt.Sprintf(`cert_file: "%[1]s/cert.pem"; key_file: "%[1]s/key.pem"`, dir+"/"+n),
			"<ca"+n+">", fmt.Sprintf(`ca_file: "%s/%s/cert.pem"`, dir, n), "<user"+n+">", sentinel.Subject, "<account"+n+">", account,
			"<operator"+n+">", claims.SigningKeys[0], "<operator-jwt"+n+">", must.Get(claims.Encode(operator)),
			"<account-jwt"+n+">", must.Get(jwt.NewAccountClaims(account).Encode(operator)),
			"<user-jwt"+n+">", must.Get(sentinel.Encode(must.Get(nkeys.CreateAccount()))))
	}
	return strings.NewReplacer(values...)
}

func publicKey(create func() (nkeys.KeyPair, error)) string {
	return must.Get(must.Get(create()).PublicKey())
}

// optionFields lists the exported fields of a type of the server, and those of its parts. It lists the fields of a TLS block and of a
// user only once.
func optionFields(of reflect.Type, path string) (fields []string) {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}
	ours := of.PkgPath() == "" || of.PkgPath() == reflect.TypeFor[server.Options]().PkgPath()
	if of.Kind() != reflect.Struct || !ours || of.Name() == "Account" || path == "LeafNode.Users" || path == "Nkeys.Permissions" {
		return []string{path}
	}
	for i := range of.NumField() {
		if f := of.Field(i); f.IsExported() || path == "" && f.Name == "tlsConfigOpts" {
			fields = append(fields, optionFields(f.Type, strings.TrimPrefix(path+"."+f.Name, "."))...)
		}
	}
	return fields
}

// dump formats the field at path, which may be unexported. It ignores the order of lists, and follows pointers up to a depth.
func dump(v reflect.Value, path []string, depth int) string {
	var parts []string
	switch kind := v.Kind(); {
	case !v.IsValid() || depth == 0 || kind == reflect.Func || kind == reflect.Chan || v.IsZero():
	case kind == reflect.Pointer || kind == reflect.Interface:
		return dump(v.Elem(), path, depth-1)
	case kind == reflect.Struct && len(path) > 0:
		return dump(v.FieldByName(path[0]), path[1:], depth)
	case v.Type() == reflect.TypeFor[server.Account]():
		return v.FieldByName("Name").String()
	case kind == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Type().Field(i).Name+":"+dump(v.Field(i), nil, depth))
		}
	case kind == reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, dump(v.Index(i), path, depth))
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, fmt.Sprint(key, ":", dump(value, path, depth)))
		}
	default:
		return fmt.Sprint(v)
	}
	return strings.Join(sorted.Set(slices.DeleteFunc(parts, func(s string) bool { return s == "" })), ",")
}

// parsedOption returns a field of the options that the server's own parser makes of a configuration.
func parsedOption(t *testing.T, config, field string) string {
	t.Helper()
	var o server.Options
	if err := o.ProcessConfigString(config); err != nil {
		if all, ok := err.(interface{ Errors() []error }); !ok || len(all.Errors()) > 0 { // warnings come as an error too
			t.Fatalf("the server refuses the configuration: %v\n%s", err, config)
		}
	}
	return dump(reflect.ValueOf(o), strings.Split(field, "."), 6)
}

// TestEveryServerOptionIsListed fails when a new release of nats-server adds an option.
func TestEveryServerOptionIsListed(t *testing.T) {
	rows := optionRows(t)
	for _, field := range optionFields(reflect.TypeFor[server.Options](), "") {
		if !slices.ContainsFunc(rows, func(r optionRow) bool { return r.field == field }) {
			t.Errorf("%s has no line for server.Options.%s", optionsTable, field)
		}
	}
}

func TestServerOptionsAreComparedOrHarmless(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nats.conf")
	side := func(config string) *Side {
		must.OK(os.WriteFile(file, []byte(config), 0o600))
		return Read(inventory.Options{}, file, "", time.Unix(1000, 0))
	}
	for _, row := range optionRows(t) {
		if row.verdict == "not" {
			continue
		}
		t.Run(row.field, func(t *testing.T) {
			before := parsedOption(t, row.before, row.field)
			if before != parsedOption(t, row.before, row.field) {
				t.Fatal("the field differs between two readings of one configuration, so the test cannot see a change")
			}
			if before == parsedOption(t, row.after, row.field) {
				t.Fatalf("the snippet does not change the field:\n%s", row.after)
			}
			wantVerdict(t, side(row.before), side(row.after), row.verdict == "harmless")
		})
	}
}
