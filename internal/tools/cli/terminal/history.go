package terminal

import (
	"errors"
	"io"
	"slices"
	"strings"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/shared/syntax"
)

// keptLines is the number of lines to which the history file is trimmed once it has twice as many.
const keptLines = 5000

// history implements readline.History on a file that it shares with valkey-cli, and with other
// running sessions: a command per line, and each appended at once.
type history struct {
	path  string // "" after a failure
	lines []string
	off   bool // the input is an answer, and is not kept

	// server knows the commands. Any other line may be a password in the wrong place, so it stays out of the file.
	server *serverInfo
}

func openHistory(path string, server *serverInfo) *history {
	h := &history{path: path, server: server}
	fs := vfs.OS("")
	text, _ := vfs.ReadFile(fs, path) // the file may not exist yet
	h.lines = strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' || c == '\r' })
	if len(h.lines) > 2*keptLines {
		h.lines = h.lines[len(h.lines)-keptLines:]
		kept := strings.Join(h.lines, "\n") + "\n"
		_ = vfs.WriteFileAtomic(fs, path, []byte(kept), 0o600) // if that fails, the file just stays long
	}
	return h
}

// Write implements readline.History.
func (h *history) Write(text string) (int, error) {
	for _, command := range splitCommands(text) {
		line := syntax.Parse(command)
		if h.off || len(line.Words) == 0 || mayHoldSecret(command, line) {
			continue
		}
		h.lines = append(h.lines, command)
		if h.path != "" && h.isCommand(line.Words) && h.save(oneLine(command, line)) != nil {
			h.path = "" // a read-only home must not get in the way
		}
	}
	return len(h.lines), nil
}

func mayHoldSecret(command string, line syntax.Line) bool {
	return syntax.MayHoldSecret(line.Words) || line.Pipe > 0 && syntax.MayHoldSecret([]string{command[line.Pipe:]})
}

func (h *history) isCommand(words []string) bool {
	words, _ = shell.CutCount(words)
	isOwn := shell.IsHelp(words) || syntax.Is(words, "connect", "clear", "quit", "exit", ":set")
	return isOwn || len(h.server.docs.About(words[:1])) > 0
}

func (h *history) save(line string) error {
	f, err := vfs.OpenAppend(vfs.OS(""), h.path, 0o600)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, line+"\n")
	return errors.Join(err, f.Close())
}

// oneLine rewrites the words that span lines with escapes.
func oneLine(command string, line syntax.Line) string {
	for i, span := range slices.Backward(line.Spans) {
		if strings.Contains(command[span.Start:span.End], "\n") {
			command = command[:span.Start] + syntax.Quote(line.Words[i]) + command[span.End:]
		}
	}
	return command
}

// GetLine implements readline.History.
func (h *history) GetLine(i int) (string, error) {
	if i < 0 || i >= len(h.lines) {
		return "", errors.New("no such line in the history")
	}
	return h.lines[i], nil
}

// Len implements readline.History.
func (h *history) Len() int { return len(h.lines) }

// Dump implements readline.History.
func (h *history) Dump() any { return h.lines }
