// Package junit writes JUnit XML reports that Ant, Jenkins and GitLab accept. Every suite has the time, host and elements that the
// strictest of their schemas requires. The package keeps the counts, and the caller decides what passed.
package junit

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"
)

// Suite is a test suite. [Suite.Add] updates its counts, and [Write] sets its ID.
type Suite struct {
	ID         int      `xml:"id,attr"`
	Name       string   `xml:"name,attr"`
	Package    string   `xml:"package,attr"`
	Timestamp  string   `xml:"timestamp,attr"`
	Hostname   string   `xml:"hostname,attr"`
	Tests      int      `xml:"tests,attr"`
	Failures   int      `xml:"failures,attr"`
	Errors     int      `xml:"errors,attr"`
	Skipped    int      `xml:"skipped,attr"`
	Time       string   `xml:"time,attr"`
	Properties struct{} `xml:"properties"`
	Cases      []Case   `xml:"testcase"`
	Out        string   `xml:"system-out"` // output other than failures
	Err        string   `xml:"system-err"`
}

// Case is a test case. It passed if Failure, Error and Skipped are nil.
type Case struct {
	Class   string  `xml:"classname,attr"`
	Name    string  `xml:"name,attr"`
	Time    string  `xml:"time,attr"`
	Failure *Fault  `xml:"failure"`
	Error   *Fault  `xml:"error"`
	Skipped *Reason `xml:"skipped"`
}

// Fault describes the failure or error of a case.
type Fault struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Text    string `xml:",chardata"`
}

// Reason is why a case was skipped.
type Reason struct {
	Message string `xml:"message,attr"`
}

// NewSuite returns an empty suite with the timestamp at. Pass the names through [Plain] first.
func NewSuite(name, pkg string, at time.Time) *Suite {
	return &Suite{Name: name, Package: pkg, Hostname: "localhost", Time: "0", Timestamp: at.UTC().Truncate(time.Second).Format("2006-01-02T15:04:05")}
}

// Add adds a case and counts it.
func (s *Suite) Add(c Case) {
	c.Time = "0"
	s.Tests++
	switch {
	case c.Failure != nil:
		s.Failures++
	case c.Error != nil:
		s.Errors++
	case c.Skipped != nil:
		s.Skipped++
	}
	s.Cases = append(s.Cases, c)
}

// Write numbers the suites in order and writes the document with a single call of w.Write.
func Write(w io.Writer, suites []*Suite) error {
	for i, s := range suites {
		s.ID = i
	}
	var b bytes.Buffer
	b.WriteString(xml.Header)
	enc := xml.NewEncoder(&b)
	enc.Indent("", "  ")
	if err := enc.Encode(struct {
		XMLName xml.Name `xml:"testsuites"`
		Suites  []*Suite `xml:"testsuite"`
	}{Suites: suites}); err != nil {
		return err
	}
	b.WriteByte('\n')
	_, err := w.Write(b.Bytes())
	return err
}

// Plain escapes invalid UTF-8 and unprintable characters, which XML 1.0 forbids or a viewer could misread.
func Plain(text string) string {
	var b strings.Builder
	for _, r := range strings.ToValidUTF8(text, "\ufffd") {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "\\u%04x", r)
		}
	}
	return b.String()
}
