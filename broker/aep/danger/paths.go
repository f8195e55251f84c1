package danger

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
)

// argument checks a word as a path. changes is false if the program only reads.
func (j *judge) argument(w word, changes bool) {
	if w.computed {
		j.add(Unclear, w)
	}
	if j.list.names != nil && j.found[Listed] == 0 && j.list.names.MatchString(w.text) && !j.list.names.MatchString(j.text[w.start:w.end]) {
		j.add(Listed, w) // the name was split by quotes, so wholeText misses it
	}
	if len(w.text) > 4096 || strings.Contains(w.text, "\n") {
		return
	}
	t, file := tables(), j.resolve(w.text)
	switch {
	case t.secretPath.MatchString(file) && !t.publicPath.MatchString(file) || w.expands && patternFits(w.text, t.secretNames):
		j.add(Secrets, w)
	case changes && (t.guardPath.MatchString(file) || w.expands && patternFits(w.text, t.guardNames)):
		j.add(Rights, w)
	case strings.HasPrefix(file, "/dev/tcp/") || strings.HasPrefix(file, "/dev/udp/"):
		j.add(Unclear, w)
	}
}

// written checks the target of a redirect or of a copy.
func (j *judge) written(w word) {
	switch file := j.resolve(w.text); {
	case tables().disk.MatchString(file):
		j.add(Deletes, w)
	case tables().systemPath.MatchString(file):
		j.add(Rights, w)
	}
}

func (j *judge) resolve(file string) string {
	file = strings.ToLower(strings.ReplaceAll(file, `\`, "/"))
	if strings.HasPrefix(file, "/") || strings.HasPrefix(file, "~") {
		return path.Clean(file)
	}
	if dir := strings.ToLower(j.cwd); strings.Contains(dir, "/.") || strings.Contains(file, "..") || strings.HasPrefix(dir+"/", "/etc/") {
		return path.Join(dir, file) // only in these cases can the directory change what the tables match
	}
	return path.Clean(file)
}

// patternFits reports whether a segment of a shell glob matches one of the names. As in a shell, * does not match a leading dot.
func patternFits(pattern string, names []string) bool {
	for part := range strings.SplitSeq(pattern, "/") {
		if part == "" || part[0] == '*' || len(part) > 64 {
			continue
		}
		for _, name := range names {
			if ok, _ := path.Match(part, name); ok {
				return true
			}
		}
	}
	return false
}

// names records the host or file in an argument.
func (j *judge) names(arg string) {
	if len(j.Names) >= maxNames || len(arg) > 4096 {
		return
	}
	if m := tables().host.FindStringSubmatch(arg); m != nil {
		j.name("host", m[1]+m[2])
	} else if tables().file.MatchString(arg) {
		j.name("file", arg)
	}
}

// tool checks a request that is not a shell command: a tool's JSON input, or the agent's prose.
func (j *judge) tool(name string, whole word) {
	j.Alone = "No shell command"
	t := tables()
	if t.deleteTool.MatchString(name) {
		j.add(Deletes, word{})
	}
	var input map[string]any
	if json.Unmarshal([]byte(whole.text), &input) == nil {
		j.searches = t.searchTool.MatchString(name)
		j.member("", input, !t.readTool.MatchString(name))
		return
	}
	j.patch(whole.text)
	j.guessing = true
	if j.script(whole) != nil {
		j.prose(whole)
	}
	j.guessing = false
}

// member checks one member of a tool's input. Its name decides whether it is read as a command, a path or a URL.
func (j *judge) member(name string, value any, changes bool) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			j.member(strings.ToLower(name), value[name], changes)
		}
	case []any:
		for _, item := range value {
			j.member(name, item, changes)
		}
	case string:
		switch t := tables(); {
		case strings.HasPrefix(value, "*** Begin Patch"):
			j.patch(value)
		case t.commandMember.MatchString(name):
			j.script(j.find(value))
		case t.pathMember.MatchString(name):
			j.file(value, changes)
		case name == "url":
			j.names(value)
			j.argument(j.find(value), false)
		case name == "sql" || name == "statement" || name == "query" && changes && !j.searches:
			j.database = true
		}
	}
}

func (j *judge) file(name string, changes bool) {
	w := j.find(name)
	j.name("file", name)
	j.argument(w, changes)
	if changes {
		j.written(w)
	}
}

// patch checks the files named in a Codex patch.
func (j *judge) patch(text string) {
	for _, m := range tables().patchFile.FindAllStringSubmatch(text, -1) {
		j.file(m[2], true)
		if m[1] == "Delete File" {
			j.add(Deletes, j.find(m[0]))
		}
	}
}

// find returns text as a word, with its offsets if it appears verbatim in the request.
func (j *judge) find(text string) word {
	if j.steps += 64; j.steps < maxSteps/2 {
		if at := strings.Index(j.text, text); at >= 0 {
			return word{text: text, start: at, end: at + len(text)}
		}
	}
	return word{text: text}
}

// prose looks for commands in text that does not parse as a shell script.
func (j *judge) prose(text word) {
	defer func(was bool) { j.guessing = was }(j.guessing)
	j.guessing = true
	s := j.source(text)
	var words []word
	for _, at := range tables().proseWord.FindAllStringIndex(text.text, -1) {
		w := word{text: text.text[at[0]:at[1]], start: text.start, end: text.end}
		if s.offset >= 0 {
			w.start, w.end = s.offset+at[0], s.offset+at[1]
		}
		j.argument(w, true)
		words = append(words, w)
	}
	j.inner(words, nil)
}
