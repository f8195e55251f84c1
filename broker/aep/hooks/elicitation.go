package hooks

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
)

// maxFields bounds the fields of a form, and the choices of a field.
const maxFields = 32

// formSchema is the part of JSON Schema that an elicitation of MCP may use.
type formSchema struct {
	Type       text                  `json:"type"`
	Title      text                  `json:"title"`
	Enum       []text                `json:"enum"`
	Items      *formSchema           `json:"items"`
	Properties map[string]formSchema `json:"properties"`
	Required   []string              `json:"required"`
}

// form returns a key that is equal for an Elicitation hook and its ElicitationResult.
func (h *hook) form() string { return hash(h.subagent(), "Elicitation", string(h.Server)) }

// elicit stores the question of an MCP server. It is answered at the terminal.
func (w *writer) elicit(h *hook) {
	var schema formSchema
	_ = json.Unmarshal(h.Schema, &schema) // after an error there are no fields, and the form becomes a plain question
	e := w.event("attention.requested", cmp.Or(identifier(h.Server), "mcp"), h)
	e.Extensions[extCall] = h.form()
	c, kind, data := w.at(e.Type), "input", object{"respond_via": []string{"oob"}}
	if fields := c.fields(schema); len(fields) > 0 {
		kind, data["fields"] = "form", fields
	}
	data["kind"], data["prompt"] = kind, c.prompt(h.Message, h.agent, kind, e.Subject)
	w.raise(e, data)
}

func (c capture) fields(schema formSchema) (fields []object) {
	names := slices.Sorted(maps.Keys(schema.Properties))
	for i, name := range names[:min(len(names), maxFields)] {
		property := schema.Properties[name]
		field := object{
			"id": cmp.Or(identifier(name), "unnamed"), "label": c.label(cmp.Or(property.Title, text(name)), i),
			"required": slices.Contains(schema.Required, name),
			"type":     cmp.Or(map[text]string{"number": "number", "integer": "number", "boolean": "boolean"}[property.Type], "string"),
		}
		if property.Items != nil && len(property.Items.Enum) > 0 {
			property, field["multi"] = *property.Items, true
		}
		var choices []object
		for i, value := range property.Enum[:min(len(property.Enum), maxFields)] {
			choices = append(choices, object{"id": strconv.Itoa(i + 1), "label": c.label(value, i)})
		}
		if choices != nil {
			field["type"], field["choices"] = "select", choices
		}
		fields = append(fields, field)
	}
	return fields
}

// label returns the text of a label. If the capture level is below redacted, it returns only the label's number (AEP-0002 §5.3).
func (c capture) label(label text, index int) string {
	return cmp.Or(clip(c.text(label), maxName), strconv.Itoa(index+1))
}
