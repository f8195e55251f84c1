package rig

// Looks says how far a command looks for its servers. docs/reference/shared-state.md#connections has the same table.
type Looks int

const (
	atFlags     Looks = iota // --server, then --context
	AtBroker                 // then the broker that runs on the directory
	AtDirectory              // then the remembered connection
	AtAll                    // then the environment, and it can remember
)

// Reaching has every command with --server, and the arguments with which it gets as far as a login. TestConnectionSources runs them.
var Reaching = map[string]struct {
	Looks Looks
	Args  string
}{
	"aep serve":             {AtBroker, "--dir aep/.cotal --listen 127.0.0.1:-1"},
	"agent":                 {atFlags, "--creds alice.creds"},
	"apply":                 {AtAll, "shop/policy.yaml --dir shop/.cotal --out shop/creds --yes"},
	"audit":                 {atFlags, "--creds observer.creds"},
	"batch":                 {AtAll, "batch.jsonl"},
	"call":                  {atFlags, "--creds alice.creds com.acme.dice roll"},
	"callout explain":       {atFlags, "shop/logins.yaml --dir shop/.cotal --token-file shop/token --reader-creds shop/callout/reader.creds"},
	"callout provision":     {AtAll, "shop/logins.yaml --dir shop/.cotal --out shop/callout --yes"},
	"callout serve":         {AtDirectory, "shop/logins.yaml --dir shop/.cotal --keys shop/callout/keys.json"},
	"callout verify":        {AtAll, "shop/logins.yaml --dir shop/.cotal --keys shop/callout/keys.json"},
	"cbqs serve":            {AtBroker, "--dir cbqs/.cotal --listen 127.0.0.1:-1 --behind-proxy --chain http://127.0.0.1:1 --key cbqs/key --provider 0xb2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2b2"},
	"channel":               {AtDirectory, ""},
	"cutover check":         {AtBroker, "old/old.creds --dir old/.cotal --live"},
	"cutover delete":        {AtAll, "--dir old/.cotal"},
	"cutover plan":          {AtAll, "--dir old/.cotal"},
	"deprovision endpoint":  {AtAll, "-f serve.yaml"},
	"deprovision principal": {AtAll, "-f agent.yaml"},
	"deprovision scoped":    {AtAll, "agent"},
	"doctor":                {AtAll, ""},
	"explain":               {atFlags, "observer.creds --live"},
	"history":               {atFlags, "--creds alice.creds team"},
	"init":                  {atFlags, "found.yaml --from .cotal/server.conf --creds observer.creds"},
	"learn":                 {atFlags, "--unused observer.creds --for 1s --creds observer.creds"},
	"login audit":           {AtAll, "--logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"login list":            {AtAll, "--logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"login revoke":          {AtAll, "web.alice --logins shop/logins.yaml --dir shop/.cotal --creds observer.creds"},
	"mcp":                   {atFlags, "--creds alice.creds"},
	"mint":                  {atFlags, "observer -o new.creds"},
	"plane evictor":         {AtDirectory, ""},
	"plane serve":           {AtDirectory, "--exchange 127.0.0.1:0"},
	"probe":                 {AtBroker, "observer --live"},
	"provision endpoint":    {AtAll, "-f serve.yaml"},
	"provision principal":   {AtAll, "-f agent.yaml"},
	"provision scoped":      {AtAll, "agent"},
	"provision space":       {AtAll, "main"},
	"revoke":                {AtAll, "observer.creds"},
	"rotate operator":       {AtAll, ""},
	"rotate signing-key":    {AtAll, ""},
	"rotate system":         {AtAll, ""},
	"say":                   {atFlags, "--creds alice.creds team hello"},
	"serve":                 {atFlags, "--creds dice.creds -- cat"},
	"services serve":        {atFlags, "--plane $PLANE --secret services.secret"},
	"space backup":          {AtAll, "--to backups --recipient backup.pub"},
	"space move":            {AtDirectory, "main --to shop/.cotal --to-server nats://127.0.0.1:1 --url nats://127.0.0.1:1"},
	"space restore":         {AtAll, "main --from backups --dir shop/.cotal --identity backup.key --yes"},
	"status":                {AtDirectory, ""},
	"users":                 {atFlags, "--creds observer.creds"},
	"who-can":               {atFlags, "publish a --creds observer.creds"},
}
