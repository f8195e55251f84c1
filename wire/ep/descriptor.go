package ep

import "slices"

// Descriptor is the answer to describe.
type Descriptor struct {
	Endpoint       string   `json:"endpoint"`
	Owner          string   `json:"owner"`
	ClusterDigests []string `json:"clusterDigests"`
	Protocol       Protocol `json:"protocol"`
	Public         bool     `json:"public"`
	Commands       []string `json:"commands"` // only the commands that the caller may ask for, unless the endpoint is public
}

// describeAnswer has both forms of a descriptor. The specification fixes neither, and the reference implementation reads only the nested one.
type describeAnswer struct {
	Descriptor
	Nested struct {
		Endpoint string             `json:"endpoint"`
		Owner    string             `json:"owner"`
		Protocol Protocol           `json:"protocol"`
		Clusters []describedCluster `json:"clusters"`
	} `json:"descriptor"`
}

type describedCluster struct {
	Digest   string   `json:"digest"`
	Commands []string `json:"commands"`
}

// Answer returns the data of an answer to describe, which the reference implementation can read too.
func (d Descriptor) Answer(c *Contract) any {
	a := describeAnswer{Descriptor: d}
	a.Nested.Endpoint, a.Nested.Owner, a.Nested.Protocol = d.Endpoint, d.Owner, d.Protocol
	for _, digest := range d.ClusterDigests {
		names := slices.DeleteFunc(slices.Clone(d.Commands), func(name string) bool { return c.Commands[name].Cluster != digest })
		if len(names) > 0 {
			a.Nested.Clusters = append(a.Nested.Clusters, describedCluster{digest, names})
		}
	}
	return a
}

// ParseDescriptor reads the data of an answer to describe, in our form or in that of the reference implementation.
func ParseDescriptor(data []byte) (Descriptor, error) {
	var a describeAnswer
	if err := Unmarshal(data, &a); err != nil || a.Endpoint != "" {
		return a.Descriptor, err
	}
	d := Descriptor{Endpoint: a.Nested.Endpoint, Owner: a.Nested.Owner, Protocol: a.Nested.Protocol, Public: a.Public, Commands: []string{Describe}}
	for _, cluster := range a.Nested.Clusters {
		d.ClusterDigests, d.Commands = append(d.ClusterDigests, cluster.Digest), append(d.Commands, cluster.Commands...)
	}
	slices.Sort(d.Commands)
	return d, nil
}
