package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// refusal returns why the login may not ask for HEALTHZ, or "".
func (h *Health) refusal() string {
	if len(h.Healthz) == 0 || h.Healthz[0] == nil {
		return ""
	}
	return h.Healthz[0].Refused
}

// judgeHealth (D060) reports each server's own verdict on its listeners, JetStream, streams and consumers.
func judgeHealth(j *judging) []Result {
	h := j.snap.Health
	if h == nil || len(h.Healthz) == 0 {
		return nil
	}
	const want = "the server reports no fault"
	if why := h.refusal(); why != "" && len(j.snap.Varz.Answers) > 0 { // as the credentials of earlier releases; see Report.NotChecked
		return []Result{{Status: Pass, Got: "not checked: " + why, Want: want, Hint: "a stream that stores nothing can go unnoticed; " + hintRefused}}
	}
	var particular []Result
	rows := j.perServing(want, func(m *member) (string, Status, string) {
		faults, ok := h.faultsOf(m.ID)
		if !ok {
			why, hint := h.Healthz[0].noAnswer("HEALTHZ", m.ID)
			return why, Skip, hint
		}
		faults = append(faults, h.offlineOn(m)...)
		got, status, hint, behind := "healthy", Pass, "", 0
		for _, f := range faults {
			switch {
			case f.Account == "":
				got, status, hint = f.ofServer()
			case f.stray(), !j.counts(f.Account):
			case f.lagging():
				behind++
				got = textfmt.Count(behind, "replica") + " catching up"
			default:
				r := j.ofAccount(f)
				r.Server, r.Want = &m.Name, want
				particular = append(particular, r)
			}
		}
		if status == Pass && len(particular) > 0 && particular[len(particular)-1].Server == &m.Name {
			return "", "", ""
		}
		return got, status, hint
	})
	return append(rows, particular...)
}

const needsNewerServer = "it is offline, because it needs a newer server"

// offlineOn returns a fault for each stream that needs a higher API level than its server has, as after a downgrade. HEALTHZ skips such
// streams, and only a server without a cluster lists them in JSZ.
func (h *Health) offlineOn(m *member) (faults []Fault) {
	if m.varz.JetStream == nil {
		return nil
	}
	has := m.varz.JetStream.APILevel
	for _, a := range h.accountsOn(m.ID) {
		for _, s := range a.Streams {
			level, _ := s.Config.Metadata()["_nats.req.level"].(string)
			if needs, _ := strconv.Atoi(level); needs > has {
				text := fmt.Sprintf("%s: API level %d, not %d", needsNewerServer, needs, has)
				faults = append(faults, Fault{Kind: "STREAM", Account: a.Key, Stream: s.Name, Text: text})
			}
		}
	}
	return faults
}

// unreported lists the faults that the servers would not tell a system login.
func (j *judging) unreported() (out []string) {
	var old, clustered bool
	for _, m := range j.view.members {
		if m.varz == nil || m.varz.JetStream == nil {
			continue
		}
		old = old || !serverfacts.ReportsWriteErrors.MayHoldOn(m.Version)
		clustered = clustered || m.varz.meta() != nil
	}
	if old {
		out = append(out, "failed writes (servers before "+serverfacts.ReportsWriteErrors.Releases[0].From+" do not report them)")
	}
	if clustered && j.snap.Health.Survey {
		out = append(out, "streams that are offline after a downgrade (a cluster tells only a login of their account)")
	}
	return out
}

// ofServer judges a fault that concerns the whole server.
func (f Fault) ofServer() (got string, status Status, hint string) {
	_, listeners, closed := strings.Cut(f.Text, "failed to be ready for connections after 1ms: ")
	switch {
	case closed && listeners == "": // it had no time to look
		return "the server was too busy to check itself", Skip, "run again"
	case closed && slices.Contains(strings.Split(listeners, ", "), "server"):
		return "it takes no new clients: it is in lame duck mode, or still starting", Fail, "wait until it has stopped and started again"
	case strings.HasSuffix(f.Text, "contact with a meta leader"):
		return "it has no contact with a JetStream leader", Fail, "see " + idLeader
	case f.joining():
		return "it has not caught up with JetStream's leader, and so does not check its streams", Skip, "run again; if it lasts, see the log of this server"
	case f.stopped():
		return "JetStream is configured, but has stopped", Fail,
			"its log says why: check the room on its disk and the permissions of its store, then restart it"
	case strings.Contains(f.Text, "write error"):
		return f.Text, Fail, hintWriteError
	}
	return f.Text, Fail, "see the log of this server"
}

// stray reports whether the server has taken a file such as the Finder's .DS_Store for the folder of an account or a stream.
func (f Fault) stray() bool {
	if f.Stream != "" {
		return strings.Contains(f.Stream, ".") && source.Junk(f.Stream) // no stream's name has a dot
	}
	return strings.HasSuffix(f.Text, "could not be resolved") && source.Junk(f.Account)
}

// stopped reports whether the fault says that JetStream is configured, and does not run.
func (f Fault) stopped() bool { return strings.HasSuffix(f.Text, "(10076)") }

const hintWriteError = "it stores nothing there until it is restarted: check the room on its disk and the permissions of its store, then restart it"

// ofAccount judges a fault of an account, or of one of its streams or consumers.
func (j *judging) ofAccount(f Fault) Result {
	account := "account " + j.accountName(f.Account)
	r := Result{Object: account, Status: Fail, Got: f.Text, Hint: "see the log of this server"}
	if _, rest, ok := strings.Cut(f.Text, "' "); ok && f.Stream != "" {
		r.Got = strings.TrimPrefix(rest, "is not current: ")
	}
	switch {
	case f.Consumer != "":
		r.Object = "consumer " + f.Stream + "/" + f.Consumer + " in " + account
	case f.Stream != "":
		r.Object = "stream " + f.Stream + " in " + account
	}
	switch {
	case strings.Contains(f.Text, "write error"):
		r.Hint = hintWriteError
	case strings.HasPrefix(f.Text, needsNewerServer):
		r.Hint = "it stores and delivers nothing until you upgrade this server to the version that last wrote it"
	case f.Text == folderGone:
		r.Hint = "its messages on this server are lost, so back it up now if it still answers; then restart the server, and create it again"
		if !j.expect.NoContract {
			r.Hint += " with " + j.provisioner()
		}
	case strings.HasSuffix(f.Text, "could not be recovered"):
		r.Hint = "its files are in the store, but the server could not open them at its start: the log says why"
	case f.Stream == "":
		r.Hint = j.hintLostAccount(f.Account)
		if !j.expect.NoContract && len(j.expect.Keys) == 0 { // it may be left over from a space that was removed
			r.Status = Pass
		}
	}
	return r
}

// hintLostAccount is for an account that has streams, and that a server cannot load. To remove its folder would lose them and cure
// nothing, because a cluster keeps its list of streams elsewhere.
func (j *judging) hintLostAccount(key string) string {
	const lost = "the server has streams of an account that it cannot load: "
	if len(j.expect.Keys) > 0 {
		return lost + j.hintPush()
	}
	back := "put account " + key + " back into the configuration of each server, and restart them"
	if j.underOperator() {
		back = "push the account again"
	}
	return lost + back + "; if it was removed on purpose, this deletes its streams, and their messages are lost: " + j.purge(key)
}

// accountName returns the best name for an account's key.
func (j *judging) accountName(key string) string {
	if j.names == nil {
		j.names = map[string]string{}
		for _, m := range j.view.members {
			for _, a := range j.snap.Health.accountsOn(m.ID) {
				j.names[a.Key] = a.Name
			}
		}
		for name, key := range j.expect.Keys {
			j.names[key] = name
		}
	}
	if name, ok := j.names[key]; ok {
		return name
	}
	return key
}

// judgeLeader (D061) checks that each JetStream cluster has a leader, and that its peers keep up. Without a leader, no stream or consumer
// can be created, changed or listed.
func judgeLeader(j *judging) []Result {
	if j.snap.Health == nil {
		return nil
	}
	known := &seenAccount{gone: j.gone()}
	return j.perServing("a leader, with a quorum of current peers", func(m *member) (string, Status, string) {
		meta := m.varz.meta()
		if meta == nil {
			return "", "", ""
		}
		peers := j.peersOf(m)
		switch {
		case meta.Leader == "" && peers == 1 && len(known.gone) == 0 && len(meta.Peers) == 0:
			return "no leader: this server has a cluster block, and has never met another server with JetStream", Fail,
				"remove the cluster block to run it alone, or start the other servers and check their routes and cluster name"
		case peers <= meta.Size/2 && (meta.Leader == "" || len(known.gone) > 0):
			return fmt.Sprintf("no leader can be elected: %d of JetStream's %d servers answered, and a quorum is %d", peers, meta.Size, meta.Size/2+1),
				Fail, "start the missing servers: only a leader can remove one; start a new server under the name of one that is gone for good or was renamed"
		case meta.Leader == "":
			return "no leader", Fail, "an election takes a few seconds; if it lasts, see the logs of the servers"
		case meta.Leader != m.Name:
			return "led by " + meta.Leader, Pass, ""
		}
		if state := known.group(&Group{Leader: m.Name, Replicas: meta.Replicas}, 0); len(state.faults) > 0 {
			return strings.Join(state.faults, "; "), Fail,
				"see the log of the named server; remove one that is gone for good (" + census.OnlyIfOff + "): " + j.removal()
		}
		return "leads " + textfmt.Count(len(meta.Replicas), "peer"), Pass, ""
	})
}

// peersOf counts the answering servers of m's JetStream cluster, including m.
func (j *judging) peersOf(m *member) (n int) {
	for _, other := range j.view.members {
		if other.varz != nil && other.varz.meta() != nil && other.extends(m) {
			n++
		}
	}
	return n
}
