package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
)

// Upper limits for the audit.
const (
	fleetTarget    = 5.0       // seconds for the fleet
	memoryTarget   = 300 << 20 // bytes
	growthTarget   = 12.0      // ratio to the time for a tenth of the fleet
	contractTarget = 2.0       // seconds for the contract in every topology

	allowAllSeconds = 10.0
	allowAllMemory  = 500e6 // bytes
	allowAllText    = 1e6   // bytes of the text form
)

// middle returns the result with the median time.
func middle(list []result) result {
	if len(list) == 0 {
		return result{}
	}
	sorted := slices.SortedFunc(slices.Values(list), func(a, b result) int { return cmp.Compare(a.time(), b.time()) })
	return sorted[len(sorted)/2]
}

// time returns the CPU time, which excludes other programs, or the wall time if the CPU time is unknown.
func (r result) time() float64 {
	if r.CPU > 0 {
		return r.CPU
	}
	return r.Seconds
}

func (f figures) auditTable(b *bytes.Buffer) {
	a := f.audit
	decode, few, all := middle(a.decode), middle(a.fewAudit), middle(a.audit)
	per := func(x, y float64) float64 { return x / max(y, 1e-9) }
	fmt.Fprintf(b, "\n## Audit\n\nEach row runs in its own process with GOMAXPROCS 1. CPU is user plus system time, including file reads and garbage collection.\n"+
		"Wall time also includes other programs on the machine. Peak is the memory of the whole process. The input is %d files, each with a\n"+
		"different user JWT of %d bytes with %d entries. The audit verifies each signature and runs all %d checks and invariants.\n"+
		"The baseline is `jwt.Decode` of the same files.\n\n", a.all, a.bytes, a.rows, all.Checks)
	b.WriteString("| what | CPU, s | wall, s | peak, MiB | times the baseline |\n|---|---:|---:|---:|---:|\n")
	for _, r := range []struct {
		name string
		of   result
		base bool
	}{
		{fmt.Sprintf("baseline: read and jwt.Decode, %d users", a.all), decode, true}, {fmt.Sprintf("audit, %d users", a.few), few, false}, {fmt.Sprintf("audit, %d users", a.all), all, true},
		{fmt.Sprintf("audit with one user rule, %d users", a.few), middle(a.fewRules), false}, {"audit of the contract in every topology", middle(a.contract), false},
		{"audit of the contract with one user rule", middle(a.rules), false},
	} {
		share := "–"
		if r.base {
			share = fmt.Sprintf("%.2f", per(r.of.time(), decode.time()))
		}
		fmt.Fprintf(b, "| %s | %.2f | %.2f | %.0f | %s |\n", r.name, r.of.CPU, r.of.Seconds, float64(r.of.Peak)/(1<<20), share)
	}
	growth := per(all.time(), few.time())
	fmt.Fprintf(b, "\nWith one user-defined Rego rule, the audit takes %.1f times as long.\n\n", per(middle(a.fewRules).time(), few.time()))
	fmt.Fprintf(b, "- Target: the audit of all users takes less than %.0f s: **%s** (%.2f s).\n"+
		"- Target: the audit of all users needs less than %d MiB: **%s** (%.0f MiB).\n"+
		"- Target: %.0f times as many users take at most %.0f times as long: **%s** (%.1f).\n"+
		"- Target: the audit of the contract in every topology takes less than %.0f s: **%s** (%.2f s).\n",
		fleetTarget, verdict(all.time() < fleetTarget), all.time(), memoryTarget>>20, verdict(all.Peak > 0 && all.Peak < memoryTarget), float64(all.Peak)/(1<<20),
		per(float64(a.all), float64(a.few)), growthTarget, verdict(growth <= growthTarget), growth,
		contractTarget, verdict(middle(a.contract).time() < contractTarget), middle(a.contract).time())
	a.allowAllTable(b)
	a.whoCanTable(b)
}

func (f auditFigures) allowAllTable(b *bytes.Buffer) {
	r := middle(f.allowAll)
	fmt.Fprintf(b, "\nThe next table audits %d users with unrestricted permissions against the same contract, and writes the report as text.\n\n", f.all)
	b.WriteString("| figure | got | target: less than | |\n|---|---:|---:|---|\n")
	row := func(name string, got, target float64) {
		fmt.Fprintf(b, "| %s | %.3f | %.0f | **%s** |\n", name, got, target, verdict(got > 0 && got < target))
	}
	row("CPU, s", r.time(), allowAllSeconds)
	row("peak, MB", float64(r.Peak)/1e6, allowAllMemory/1e6)
	row("text, MB", float64(r.Text)/1e6, allowAllText/1e6)
}
