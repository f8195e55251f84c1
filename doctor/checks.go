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
	traits    trait
}

// trait says when a check runs. One without traits needs a contract and a system login.
type trait int

const (
	general   trait = 1 << iota // it applies without a contract
	greeted                     // the server's greeting is enough
	asLogin                     // what an ordinary login sees is enough
	local                       // it needs no answer of a server
	hardening                   // clients work without it, so under a policy a failure is advice
)

// checks returns every check, sorted by ID. An ID is never reused.
//
// To add a check, add an entry here, its function in a check_*.go file named after the ID, its page in docs/doctor and a line in docs/doctor.md.
// The function usually calls perServer, perAccount or perDeclared from the judge_*.go files.
func checks() []check {
	return []check{
		{"D001", "fan-out complete", judgeFanOut, general},
		{"D002", "version floor", judgeVersion, greeted},
		{"D003", "hardened version", judgeHardened, greeted},
		{"D004", "max_control_line", judgeControlLine, greeted},
		{"D005", "max_payload", judgePayload, greeted},
		{"D006", "JetStream enabled", judgeJetStream, general | greeted},
		{"D007", "server identity", judgeIdentity, general},
		{"D008", "JetStream limits", judgeLimits, general},
		{"D009", "free disk", judgeDisk, general},
		{"D010", "API level", judgeLevel, general},
		{"D011", "schedules usable", judgeSchedules, 0},
		{"D012", "leaf nodes", judgeLeafs, hardening},
		{"D013", "MQTT listener", judgeMQTT, hardening},
		{"D014", "feature flags", judgeFlags, 0},
		{"D015", "clock skew", judgeClocks, general},
		{"D016", "TLS expiry", judgeTLS, general},
		{"D017", "auth timeout", judgeAuthTimeout, 0},
		{"D018", "system account", judgeSystemAccount, general},
		{"D019", "system users", judgeSystemUsers, hardening},
		{idAgreement, "settings agree", judgeAgreement, general},
		{"D021", "account JWT on every server", judgeAccountJWT, 0},
		{"D022", "account JWT in the resolvers", judgeResolvers, 0},
		{"D023", "account claims", judgeAccountClaims, 0},
		{"D024", "revocations enforced", judgeRevocations, 0},
		{"D025", "signing keys known", judgeSigners, 0},
		{"D026", "account usable", judgeUsable, 0},
		{"D027", "fixture keys", judgeFixtureKeys, 0},
		{"D028", "sync to disk", judgeSync, 0},
		{"D029", "replicated assets", judgeAssets, general},
		{"D030", "streams present", judgeStreams, 0},
		{"D031", "stream settings", judgeSettings, asLogin},
		{"D032", "stream replicas", judgeReplicas, general | asLogin},
		{"D033", "undeclared streams", judgeUndeclared, 0},
		{"D034", "durables", judgeDurables, 0},
		{"D035", "undeclared consumers", judgeUndeclaredConsumers, 0},
		{"D036", "push consumers", judgePush, 0},
		{"D037", "consumer health", judgeConsumerHealth, general | asLogin},
		{"D038", "room for consumers", judgeRoom, 0},
		{idProof, "single-server proof", judgeProof, general},
		{"D041", "credential expiry", judgeExpiry, local},
		{"D042", "credential bounds", judgeBounds, local | hardening},
		{"D043", "credential issue time", judgeIssueTime, local},
		{"D044", "credential key", judgeIssuer, local},
		{"D045", "credential revocation", judgeRevoked, local},
		{"D046", "policy enforced", judgePolicy, 0},
		{"D047", "outdated credentials", judgeOutdated, 0},
		{"D048", "listed users", judgeUsers, local},
		{"D050", "CONNECT proof", judgeConnects, 0},
		{"D051", "schedule fires", judgeSchedule, 0},
		{idHealth, "server health", judgeHealth, general},
		{idLeader, "JetStream leader", judgeLeader, general},
		{"D062", "room to write", judgeFull, general | asLogin},
		{"D063", "accounts in force", judgeImports, general},
		{idOwnView, "JetStream for this login", judgeOwnView, general | asLogin},
		{"D065", "login needed", judgeLoginNeeded, general | greeted},
		{"D066", "mirrors and sources", judgeOrigins, general | asLogin},
		{"D067", "more than one replica", judgeRedundancy, general},
		{"D068", "connections", judgeConnections, general},
		{idRoutes, "routes", judgeRoutes, general},
		{"D070", "process", judgeServices, general | local},
		{"D071", "listeners", judgeListeners, 0},
		{idCertificates, "certificate accepted", judgeCertificates, general | local},
		{"D073", "subjects", judgeSubjects, 0},
		{"D074", "use of stores", judgeStoreUses, 0},
		{"D075", "expiry", judgeExpiries, general | local},
		{"D076", "one JetStream group", judgeGroup, general},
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
	idHealth        = "D060"
	idLeader        = "D061"
	idOwnView       = "D064"
	idRoutes        = "D069"
	idCertificates  = "D072"
)

// Checks returns all checks, sorted by ID. Each has a page in docs/doctor.
func Checks() []Check {
	return slice.Map(checks(), func(c check) Check { return Check{c.id, c.title} })
}
