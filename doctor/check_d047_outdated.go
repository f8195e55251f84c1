package doctor

// judgeOutdated (D047) fails for each issued credential that has outlived a narrowing of the contract.
func judgeOutdated(j *judging) (rows []Result) {
	const want = "no more than the contract gives"
	e := j.expect
	if e.RevokeOutdated == "" {
		return nil
	}
	for _, d := range e.Outdated {
		rows = append(rows, Result{Status: Fail, Object: d.Object, Got: d.Text, Want: want, Hint: "mint them again, and run " + e.RevokeOutdated})
	}
	if rows == nil {
		return []Result{{Status: Pass, Got: "none", Want: want}}
	}
	return rows
}
