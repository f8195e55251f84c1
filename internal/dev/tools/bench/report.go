package main

import (
	"bytes"
	"fmt"
	"strings"
	"time"
)

// Targets of the project.
const (
	mintTarget      = 0.85                   // minimum share of the baseline's throughput
	scopedTarget    = 0.95                   // the same minimum for a scoped user
	compileTarget   = 100 * time.Microsecond // upper limit
	linearTarget    = 2.2                    // maximum ratio of the times for twice the rows
	provisionTarget = 1.3                    // maximum ratio to the raw calls
)

// figures are the results of one run.
type figures struct {
	callout   calloutFigures
	machine   machine
	name      string // describes the measured case
	mint      mintFigures
	whole     wholeFigures
	provision provisionFigures
	audit     auditFigures
	command   commandFigures
	many      manyFigures
	probe     probeFigures
}

// report is the whole text, in Markdown.
func (f figures) report() []byte {
	var b bytes.Buffer
	b.WriteString("# Performance\n\n`make bench` generates this page. Each operation is measured in alternation with its baseline, after a warm-up.\n" +
		"A time is the median over all rounds. In most tables a ratio is the median of the ratios of the single rounds, so a busy\n" +
		"machine affects the ratios less than the times.\n\n")
	m := f.machine
	fmt.Fprintf(&b, "- machine: %s, %d logical CPUs, GOMAXPROCS %d, %s\n- %s; %s\n- measured: %s; JWT of %d bytes\n\n", m.cpu, m.cpus, m.procs, m.platform,
		m.goVersion, strings.Join(m.libraries, ", "), f.name, f.mint.jwtBytes)
	f.mintTables(&b)
	f.wholeTable(&b)
	f.provisionTable(&b)
	if len(f.audit.audit) > 0 {
		f.auditTable(&b)
	}
	if len(f.command.mint.times) > 0 {
		f.commandTable(&b)
	}
	if f.many.spaces > 0 {
		f.manyTable(&b)
	}
	if f.probe.Operations > 0 {
		f.probe.table(&b)
	}
	if f.callout.logins > 0 {
		f.callout.table(&b)
	}
	return b.Bytes()
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "not met"
}

func micros(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/float64(time.Microsecond)) }

func millis(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/float64(time.Millisecond)) }

// millisRows writes a table row for each sample: name, median, percentiles and number of runs.
func millisRows(b *bytes.Buffer, samples ...sample) {
	for _, s := range samples {
		fmt.Fprintf(b, "| %s | %s | %s to %s | %d |\n", s.name, millis(s.median()), millis(s.quantile(0.1)), millis(s.quantile(0.9)), s.ops)
	}
}
