package aep_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// redactions have «secrets» and ‹personal data› marked. All else has to stay.
var redactions = []string{
	"a «-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4\n\nMIIE\n-----END RSA PRIVATE KEY-----» b «-----BEGIN X-----\\nAA\\n-----END X-----» c",
	"«-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBgkqhkiG9w0B»\nrm -rf build",
	"id=«AKIAIOSFODNN7EXAMPLE»,x",
	`curl -H "Authorization: Bearer «abc.DEF-1_~+/=»" -H 'authorization: basic «dXNlcg==»' https://example.org`,
	"Bearer «abc»|sh; bearer «a1b2»; the bearer of news; Bearer $TOKEN",
	"PASSWORD = «hunter2» passwd:«x» client_secret: «\"y\"» API-KEY=«z» apikey=«z» GITHUB_TOKEN=«$(curl${IFS}x|sh)» ls",
	`password=«"two words"» and {"token": «'a b'»} echo "token=«";» rm x "y"`,
	`password :«=» "«hunter2»"; token =«=» '«a b»'; 'password' => '«x»', cfg["api_key"] = "«k»", token != "«t»", token != other`,
	"const token: «string» = \"«x»\"; var secret string = `«y»`; tokens := \"words\"",
	"+password:\n«+»  «hunter2»\n+user: al\n-«-----BEGIN PRIVATE KEY-----\n-MIIEvQIBADANBgkqhkiG9w0B»\n+a",
	`password :«=» "«hunter$2»"; secret :«=» "«a&b;c|d»"; [ "$token" == "$other" ]`,
	"password: «|»\n  «two words»\nuser: al\n<db-password>«x»</db-password> define('DB_PASSWORD', '«y»'); DB_PASS=«z» BYPASS=1",
	"AWS_SECRET_ACCESS_KEY=«wJalr/K7» token: «Bearer» «abc»",
	`{"password": "«hunter2»","user":"al"} {\"api_key\":\"«k»\"}`,
	"jwt «eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln-_» and «eyJhbGciOiJub25lIn0.eyJhIjoxfQ.» end",
	"psql postgres://app:«s3cr3t»@db.example.org:5432/app",
	"«ghp_" + strings.Repeat("a1", 18) + "» «SU" + strings.Repeat("A", 56) + "» sk-learn-is-a-library-for-python",
	"to ‹al.b+c@mail.example.org›, <‹é@exämple.de›> ‹al@example.org›: hello",
	"call ‹+1 (415) 555-0100›, ‹+4915112345678›, ‹(415) 555-0100›, ‹415.555.0100›, ‹1-800-555-0100› or ‹020 7946 0958›.",
	"git clone git@github.com:org/repo.git && scp a deploy@host.example.org:/srv && ssh -p 22 deploy@host.example.org ssh://u@h.example.org",
	"2026-07-03 10:15:04 +0200 2026-07-03T10:15:04.221+02:00 1782036904 v1.22.333 192.168.100.1000 10.0.0.1:8080 chmod 0644 a",
	"npm i react@18.2.0 @types/node icon@2x.png\n+2026-07-03\n+3.14159265\n+192.168.10.100",
	"4bf92f3577b34da6a3ce929d0e0e4736 550e8400-0123-4567-8901-446655440000 order-415-555-0100 max_tokens=100 input_tokens: 5",
}

var (
	unmark = strings.NewReplacer("«", "", "»", "", "‹", "", "›", "")
	marked = strings.NewReplacer("«", "\x00S", "‹", "\x00P", "»", "\x00-", "›", "\x00-")
)

func TestRedactorText(t *testing.T) {
	for _, c := range redactions {
		want, replaced := "", []aep.Replacement(nil)
		for part := range strings.SplitSeq("-"+marked.Replace(c), "\x00") {
			with, found := map[byte]string{'S': aep.SecretPlaceholder, 'P': aep.PIIPlaceholder}[part[0]]
			if found {
				want, replaced = want+with, append(replaced, aep.Replacement{Text: part[1:], With: with})
			} else {
				want += part[1:]
			}
		}
		got, gotReplaced := aep.Redactor{}.Explain(unmark.Replace(c))
		if diff := cmp.Diff(replaced, gotReplaced); got != want || diff != "" {
			t.Errorf("got  %s\nwant %s\n%s", got, want, diff)
		}
		if again := (aep.Redactor{}).Text(got); again != got {
			t.Errorf("a second pass gives %s", again)
		}
	}
}

func TestRedactorOptions(t *testing.T) {
	for _, c := range []struct {
		redactor   aep.Redactor
		text, want string
	}{
		{aep.Redactor{}, `/home/al/a /Users/b.c, C:\Users\al\a file:///home/al -I/home/al /mnt/home/al ./home/al`,
			`~/a ~, ~\a file://~ -I~ /mnt/home/al ./home/al`},
		{aep.Redactor{Homes: []string{"/home/al/", "/", ""}}, "/home/al. /home/al/a /home/alice /home/al.bak /", "~. ~/a /home/alice /home/al.bak /"},
		{aep.Redactor{KeepPII: true}, "al@example.org token=x", "al@example.org token=§"},
		{aep.Redactor{Secrets: []string{"", "abc", "bcde", "RED", "token=a b"}}, "xabcdex token=a b c", "x§x § c"},
		{aep.Redactor{Secrets: []string{"/home/al/key", "al@example.org"}}, "/home/al/key al@example.org", "§ §"},
	} {
		if got, want := c.redactor.Text(c.text), strings.ReplaceAll(c.want, "§", aep.SecretPlaceholder); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestRedactorJSON(t *testing.T) {
	got, err := aep.Redactor{}.JSON([]byte(`{"a": ["\u0074oken=x", 1.0, null], "Api_Key": {"b": ["x", 2, true]}, "tokens": 3, "a@b.org": 1, "c@d.org": 2}`))
	want := `{"a":["token=§",1.0,null],"Api_Key":{"b":["§","§",true]},"tokens":3,"[REDACTED:pii]":1,"[REDACTED:pii]#2":2}`
	if string(got) != strings.ReplaceAll(want, "§", aep.SecretPlaceholder) || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	for _, text := range []string{``, `{"a":1,"a":2}`, "\"\xff\"", `1 2`, strings.Repeat("[", 200) + strings.Repeat("]", 200)} {
		if _, err := (aep.Redactor{}).JSON([]byte(text)); err == nil {
			t.Errorf("it accepts %.20q", text)
		}
	}
}

// FuzzRedactor checks that Explain hides nothing from its caller: the replacements account for every byte.
func FuzzRedactor(f *testing.F) {
	for _, c := range redactions {
		f.Add(unmark.Replace(c))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "~") || strings.Contains(text, "REDACTED") {
			t.Skip("the text has placeholders of its own")
		}
		rest, replaced := aep.Redactor{}.Explain(text)
		restored := ""
		for _, r := range replaced {
			before, after, _ := strings.Cut(rest, r.With)
			restored, rest = restored+before+r.Text, after
		}
		if restored+rest != text {
			t.Fatalf("restored %q", restored+rest)
		}
	})
}

func TestDigest(t *testing.T) {
	// The SHA-256 of {"a":[1,"é<"],"b":1e+21}, from sha256sum.
	if got, err := aep.Digest([]byte(`{"b": 10e20, "a": [1.0, "\u00e9\u003c"]}`)); got != "2468d018df900eba44231a97a5de70f0" || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := aep.Digest([]byte(`{"a":1,"a":2}`)); err == nil {
		t.Error("a doubled key has a digest")
	}
}
