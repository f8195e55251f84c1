//go:build integration

package doctor

// JudgeAssets is D029 with other thresholds: no test can afford a thousand Raft groups.
func JudgeAssets(s *Snapshot, many, most int) []Result {
	return (&judging{snap: s, view: newView(s)}).assets(many, most)
}
