package checks

var doorChecks = []*Check{}
