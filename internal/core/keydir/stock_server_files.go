package keydir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/source"
)

// processFile is a pid or ports file, which suggests that a stock nats-server runs on the directory. The server writes its pid file before it opens
// its stores, and never removes it. It writes its ports file once it listens, and removes it on a clean shutdown.
type processFile struct {
	file  string    // relative to the directory
	pid   int       // 0 if the file has none
	wrote time.Time // when the file was last written
	exe   string    // the server's program name, if known
	urls  []string  // client URLs, if known
}

// processFiles reads the pid file and the ports files. The pid file is not enough, because a second server that fails to start overwrites it.
func (d *Dir) processFiles() ([]processFile, error) {
	var out []processFile
	c, err := readPID(d.join(pidFile))
	if err == nil {
		c.file = pidFile
		out = append(out, c)
	} else if !errors.Is(err, fs.ErrNotExist) && !isDir(d.join(pidFile)) {
		return nil, fmt.Errorf("pid file: %w", err)
	}
	entries, err := source.ReadDir(d.path)
	if err != nil {
		return nil, fmt.Errorf("ports files: %w", err)
	}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), portsSuffix)
		at := strings.LastIndexByte(name, '_')
		if !ok || at < 0 {
			continue
		}
		pid, err := strconv.Atoi(name[at+1:])
		if err != nil || pid < 1 {
			continue
		}
		c, err := d.readPorts(e.Name())
		if errors.Is(err, fs.ErrNotExist) {
			continue // the server just stopped
		}
		if err != nil {
			return nil, fmt.Errorf("ports file: %w", err)
		}
		c.pid, c.exe = pid, name[:at]
		out = append(out, c)
	}
	return out, nil
}

// readPID reads a pid file. The pid is 0 if the file is being written, was cut short by a crash, or belongs to another user.
func readPID(path string) (processFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return processFile{}, err
	}
	text, err := readRegular(path)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return processFile{}, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || pid < 1 {
		pid = 0
	}
	return processFile{pid: pid, wrote: info.ModTime()}, nil
}

// readPorts reads a ports file. A half-written file yields no URLs.
func (d *Dir) readPorts(name string) (processFile, error) {
	info, err := os.Stat(d.join(name))
	if err != nil {
		return processFile{}, err
	}
	text, err := readRegular(d.join(name))
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return processFile{}, err
	}
	var ports struct {
		Nats []string `json:"nats"`
	}
	if json.Unmarshal(text, &ports) != nil {
		ports.Nats = nil
	}
	return processFile{file: name, wrote: info.ModTime(), urls: ports.Nats}, nil
}

func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

// verdict says how likely it is that the server of a pid or ports file still runs.
type verdict int

const (
	doubtful verdict = iota // it may be running, so no second broker may start
	ended                   // the server's process has ended
	likely                  // it runs if the server at its URL has the broker's name
	certain                 // the process was started with a configuration of this directory
)

// clockSlack allows for the coarse resolution of boot and file times.
const clockSlack = 2 * time.Second

// judge decides whether the server that wrote a file still runs. Pids are reused, so a live process counts as a different process if it started
// after the file was written and its command line does not run this directory's server. Both are required: the clock may have been set, and a
// wrapper may hide the command line.
func (d *Dir) judge(c processFile) verdict {
	if c.pid == 0 { // without a pid, only a reboot since the file was written shows that the server has ended
		boot, ok := bootTime()
		if ok && c.wrote.Add(clockSlack).Before(boot) {
			return ended
		}
		return doubtful
	}
	if c.pid == os.Getpid() { // this process is not a stock server
		return ended
	}
	p := lookUp(c.pid)
	if !p.alive {
		return ended
	}
	startedLater := p.known && p.began.After(c.wrote.Add(clockSlack))
	switch serves := d.serves(p, c.exe); {
	case startedLater && serves == no: // another process has reused the pid
		return ended
	case startedLater || serves == no: // only one of the two signs of a reused pid
		return doubtful
	case serves == yes:
		return certain
	}
	return likely
}

// answer is yes, no or unknown.
type answer int

const (
	unknown answer = iota
	yes
	no
)

// serves reports whether a process's command line runs a stock server on a configuration of this directory. exe is the program name
// in the name of a ports file, or "" for the pid file.
func (d *Dir) serves(p process, exe string) answer {
	switch {
	case !p.known:
		return unknown
	case len(p.args) == 0: // a kernel thread
		return no
	case exe != "" && filepath.Base(p.args[0]) != exe: // another program than the one that wrote the file
		return no
	}
	config := configArgument(p.args[1:])
	if config == "" { // without -c, only the program's name can show that it is no nats-server
		if exe != "" || strings.Contains(filepath.Base(p.args[0]), "nats") {
			return unknown
		}
		return no
	}
	if !filepath.IsAbs(config) {
		if p.cwd == "" {
			return unknown
		}
		config = filepath.Join(p.cwd, config)
	}
	text, err := readRegular(config)
	if err != nil {
		return unknown
	}
	return d.namesPIDFile(string(text))
}

// configArgument returns the value of -c or --config, in any spelling that package flag accepts.
func configArgument(args []string) string {
	for i, arg := range args {
		flag, ok := strings.CutPrefix(arg, "-")
		if !ok {
			continue
		}
		flag, value, inline := strings.Cut(strings.TrimPrefix(flag, "-"), "=")
		switch {
		case flag != "c" && flag != "config": // another flag
		case inline: // -c=FILE
			return value
		case i+1 < len(args): // -c FILE
			return args[i+1]
		}
	}
	return ""
}

// namesPIDFile reports whether a configuration names this directory's pid file.
func (d *Dir) namesPIDFile(config string) answer {
	for line := range strings.Lines(config) {
		value, ok := strings.CutPrefix(strings.TrimSpace(line), pidKey+": ")
		if !ok {
			continue
		}
		path, err := strconv.Unquote(value)
		if err != nil {
			return unknown
		}
		if sameFile(filepath.Dir(path), d.path) && filepath.Base(path) == pidFile {
			return yes
		}
		return no
	}
	if strings.Contains(config, "include") || strings.Contains(config, "pid") {
		return unknown // the setting may be in an included file, or in another syntax
	}
	return no
}

func sameFile(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}
