package doctor

import "github.com/cotalctl/cotalctl/internal/base/slice"

// Check identifies one check.
type Check struct {
	ID    string // never reused
	Title string
}

// check is one entry of the list of checks. judge returns no results if the check is disabled or does not apply.
type check struct {
	id, title string
	judge     func(j *judging) []Result
}

// checks returns every check, sorted by ID. An ID is never reused.
//
// To add a check, add an entry here, its function in a check_*.go file named after the ID, its page in docs/doctor and a line in docs/doctor.md.
// The function usually calls perServer, perAccount or perDeclared from the judge_*.go files.
func checks() []check {
	return []check{
		{"D001", "fan-out complete", judgeFanOut},
		{"D002", "version floor", judgeVersion},
		{"D003", "hardened version", judgeHardened},
		{"D004", "max_control_line", judgeControlLine},
		{"D005", "max_payload", judgePayload},
		{"D006", "JetStream enabled", judgeJetStream},
		{"D007", "server identity", judgeIdentity},
		{"D008", "JetStream limits", judgeLimits},
		{"D009", "free disk", judgeDisk},
		{"D010", "API level", judgeLevel},
		{"D011", "schedules usable", judgeSchedules},
		{"D012", "leaf nodes", judgeLeafs},
		{"D013", "MQTT listener", judgeMQTT},
		{"D014", "feature flags", judgeFlags},
		{"D015", "clock skew", judgeClocks},
		{"D016", "TLS expiry", judgeTLS},
		{"D017", "auth timeout", judgeAuthTimeout},
		{"D018", "system account", judgeSystemAccount},
		{"D019", "system users", judgeSystemUsers},
		{idAgreement, "settings agree", judgeAgreement},
		{"D021", "account JWT on every server", judgeAccountJWT},
		{"D022", "account JWT in the resolvers", judgeResolvers},
		{"D023", "account claims", judgeAccountClaims},
		{"D024", "revocations enforced", judgeRevocations},
		{"D025", "signing keys known", judgeSigners},
		{"D026", "account usable", judgeUsable},
		{"D027", "fixture keys", judgeFixtureKeys},
		{"D028", "sync to disk", judgeSync},
		{"D029", "replicated assets", judgeAssets},
		{"D030", "streams present", judgeStreams},
		{"D031", "stream settings", judgeSettings},
		{"D032", "stream replicas", judgeReplicas},
		{"D033", "undeclared streams", judgeUndeclared},
		{"D034", "durables", judgeDurables},
		{"D035", "undeclared consumers", judgeUndeclaredConsumers},
		{"D036", "push consumers", judgePush},
		{"D037", "consumer health", judgeConsumerHealth},
		{"D038", "room for consumers", judgeRoom},
		{idProof, "single-server proof", judgeProof},
		{"D041", "credential expiry", judgeExpiry},
		{"D042", "credential bounds", judgeBounds},
		{"D043", "credential issue time", judgeIssueTime},
		{"D044", "credential key", judgeIssuer},
		{"D045", "credential revocation", judgeRevoked},
		{"D046", "policy enforced", judgePolicy},
		{"D047", "outdated credentials", judgeOutdated},
		{"D050", "CONNECT proof", judgeConnects},
		{"D051", "schedule fires", judgeSchedule},
	}
}

// The IDs that other checks refer to.
const (
	idFanOut        = "D001"
	idIdentity      = "D007"
	idSystemUsers   = "D019"
	idAgreement     = "D020"
	idProof         = "D040"
	idAccountJWT    = "D021"
	idAccountClaims = "D023"
	idRevocations   = "D024"
	idSigners       = "D025"
	idUsable        = "D026"
	idFixtureKeys   = "D027"
	idStreams       = "D030"
	idReplicas      = "D032"
	idUndeclared    = "D033"
)

// Checks returns all checks, sorted by ID. Each has a page in docs/doctor.
func Checks() []Check {
	return slice.Map(checks(), func(c check) Check { return Check{c.id, c.title} })
}
