package tracelog

import (
	"strconv"
	"strings"
)

// mqtt reads an operation of an MQTT client, and returns false if it is damaged. Permissions apply to the NATS form of a topic.
func (c *conn) mqtt(l line, in bool, op, args string) bool {
	c.reader.summary.MQTT = true
	c.followSession(l, in, op, args)
	switch {
	case op == "MAPPINGS":
		c.mapped(args)
	case op == "CONNACK" && strings.HasSuffix(args, " rc=0") && c.will != "" && c.identify(l, true):
		c.hold(pending{subject: mqttSubject(c.will)}, len(c.will))
	case !in:
	case op == "CONNECT":
		return c.mqttConnect(l, args)
	case op == "PUBLISH":
		topic, _, ok := mqttPublish(args)
		if ok && c.identify(l, true) {
			c.hold(pending{subject: mqttSubject(topic)}, len(args))
		}
		return ok
	case op == "SUBSCRIBE":
		return c.mqttSubscribe(l, args)
	}
	return true
}

// endedSub begins the line for each subscription of a client that has left.
const endedSub = "<-> [DELSUB "

// followSession counts the clients that resume a session and do not subscribe again. The server keeps their subscriptions, and logs them
// only when they leave.
func (c *conn) followSession(l line, in bool, op, args string) {
	switch {
	case op == "CONNACK" && args == "sp=true rc=0" && !c.resumed && c.identify(l, true):
		c.resumed = true
		c.hidden = true
		c.reader.summary.Resumed++
	case op == "SUBSCRIBE" || op == "DISCONNECT":
		c.showSession()
	case op == "PUBLISH" && !in && c.hidden && !c.hears:
		c.hears = true
		c.reader.hearing++
	}
}

func (c *conn) showSession() {
	if !c.hidden {
		return
	}
	c.hidden = false
	c.reader.summary.Resumed--
	if c.hears {
		c.reader.hearing--
	}
}

// mqttEnded reads "SUBJECT]", or "SUBJECT fwc]" for the parent of a topic with "#".
func (c *conn) mqttEnded(args string) {
	subj := strings.TrimSuffix(strings.TrimSuffix(args, "]"), " fwc")
	if subj != "" && !strings.HasPrefix(subj, "$MQTT.") && !strings.Contains(subj, " ") {
		c.sub(subj, "", "")
	}
	c.showSession()
}

// mqttConnect reads clientID=ID [keepAlive=D] [will=(topic=T QoS=0 retain=false)] [clean] [username=U] [password=****].
func (c *conn) mqttConnect(l line, args string) bool {
	id, _, _ := cutQuoted(string(l.labels), " - ")
	args, user, _ := strings.Cut(strings.TrimPrefix(args, "clientID="+id), " username=")
	_, will, _ := strings.Cut(args, " will=(topic=")
	if will, _, _ = strings.Cut(will, " "); len(will) > maxPending {
		return false
	}
	c.connected, c.client.User, c.will = true, short(strings.TrimSuffix(user, " password=****")), strings.Clone(will)
	return true
}

// mqttPublish reads TOPIC dup=false QoS=0 retain=false size=5 [pi=1].
func mqttPublish(args string) (topic string, size int, ok bool) {
	var f [6]string
	fields(strings.TrimSuffix(args, "]"), &f)
	size, err := strconv.Atoi(strings.TrimPrefix(f[4], "size="))
	return f[0], size, err == nil && size >= 0 && size <= maxMQTTPacket && strings.HasPrefix(f[1], "dup=") && !strings.HasSuffix(args, `"`)
}

// mqttSubscribe reads [TOPIC (SUBJECT) QoS=0, ...] pi=1.
func (c *conn) mqttSubscribe(l line, args string) bool {
	f := strings.Split(args, " ")
	if len(f)%3 != 1 || !strings.HasPrefix(args, "[") || strings.HasSuffix(args, `"`) {
		return false
	}
	for ; len(f) > 1 && c.identify(l, true); f = f[3:] {
		if len(f[1]) < 2 || f[1][0] != '(' || !strings.HasPrefix(f[2], "QoS=") {
			return false
		}
		subj := f[1][1 : len(f[1])-1]
		c.sub(subj, "", "")                                  // MQTT has no replies, so the id is of no use
		if parent, ok := strings.CutSuffix(subj, ".>"); ok { // "a/#" includes "a"
			c.sub(parent, "", "")
		}
	}
	return true
}

// mqttSubject converts a topic as the server does: an empty level becomes "/", and a dot becomes "//".
func mqttSubject(topic string) string {
	levels := strings.Split(topic, "/")
	for i, level := range levels {
		if levels[i] = strings.ReplaceAll(level, ".", "//"); level == "" {
			levels[i] = "/"
		}
	}
	return strings.Join(levels, ".")
}
