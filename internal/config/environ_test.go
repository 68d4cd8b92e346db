package config

import (
	"errors"
	"strings"
	"testing"
)

// environ loads a config file, then environment variables, then command-line options.
func environ(t *testing.T, file string, variables []string, args ...string) (*Store, []string, error) {
	t.Helper()
	var logged []string
	fs := tree(t, map[string]string{"/c.conf": file, "/run/secret": "p w\"d\r\n", "/run/empty": ""})
	s, err := Load(append([]string{"/c.conf"}, args...), Options{
		FS: Files(fs), WorkDir: "/", Version: "9.1.2", Environ: variables, Memory: func() int64 { return 1 << 30 },
		Log: func(_ int64, line string) { logged = append(logged, line) },
	})
	return s, logged, err
}

func TestEnviron(t *testing.T) {
	for _, c := range []struct {
		file      string
		variables string // separated by semicolons
		args      string
		name      string
		want      string
	}{
		{"", "SIGRUN_MAXMEMORY=1gb", "", "maxmemory", "1073741824"},
		{"maxmemory 1mb", "SIGRUN_MAXMEMORY=1gb", "", "maxmemory", "1073741824"},
		{"maxmemory 1mb", "SIGRUN_MAXMEMORY=1gb", "--maxmemory 2gb", "maxmemory", "2147483648"},
		{"", "SIGRUN_MAXMEMORY=25%", "", "maxmemory", "25%"},
		{"", "SIGRUN_MAXMEMORY_POLICY=allkeys-lru", "", "maxmemory-policy", "allkeys-lru"},
		{"", "sigrun_hz=20;SIGRUNHZ=30;HZ=40", "", "hz", "10"},
		{"", "SIGRUN_REQUIREPASS=a 'b\" c", "", "requirepass", "a 'b\" c"},
		{"", "\ufeffSIGRUN_REQUIREPASS=a", "", "requirepass", "a"},
		{"", "SIGRUN_APPENDONLY=yes \r", "", "appendonly", "yes"},
		{"", "SIGRUN_REQUIREPASS_FILE=/run/secret", "", "requirepass", "p w\"d"},
		{"", "SIGRUN_QUORUM_NAME=/web/sigrun-quorum;SIGRUN_ENV_A=1", "", "quorum-name", "mymaster"},
		{"", "SIGRUN_SOURCE_PASSWORD_FILE=/x;SIGRUN_SENTINEL_PASSWORD=x;SIGRUN_TESTS=all", "", "requirepass", ""},
		{"", "SIGRUN_TLS_CERT_FILE=/x.crt", "", "tls-cert-file", "/x.crt"},
		{"save 900 1", "SIGRUN_SAVE=60 10 30 100", "", "save", "60 10 30 100"},
		{"save 900 1", "SIGRUN_SAVE=", "", "save", ""},
		{"save 900 1", "SIGRUN_SAVE=60 10", "--save 30 5", "save", "30 5"},
		{"", "SIGRUN_BIND=127.0.0.1 -::1", "", "bind", "127.0.0.1 -::1"},
		{"", "SIGRUN_LUA_TIME_LIMIT=7", "", "busy-reply-threshold", "7"},
		// What Kubernetes makes for a service called sigrun.
		{
			"",
			"SIGRUN_PORT=tcp://10.0.0.1:6379;SIGRUN_SERVICE_HOST=10.0.0.1;SIGRUN_SERVICE_PORT=6379;SIGRUN_PORT_6379_TCP=tcp://10.0.0.1:6379",
			"", "port", "6379",
		},
		{
			"",
			"SIGRUN_METRICS_PORT=tcp://10.0.0.7:9121;SIGRUN_METRICS_SERVICE_HOST=10.0.0.7;SIGRUN_METRICS_SERVICE_PORT_HTTP=9121",
			"", "metrics-port", "0",
		},
		{
			"",
			"SIGRUN_METRICS_PORT=9000;SIGRUN_METRICS_PORT_9121_TCP_PORT=9121;SIGRUN_METRICS_PORT_9121_TCP_PROTO=tcp",
			"", "metrics-port", "9000",
		},
		{
			"",
			"SIGRUN_TLS_PORT=sctp://[fd00::1]:1;SIGRUN_NODE_0_PORT=udp://10.0.0.7:1;SIGRUN_1_NAME=/web/db;SIGRUN_1_ENV_HZ=1",
			"", "tls-port", "0",
		},
		{"", "SIGRUN_REQUIREPASS=tcp://x", "", "requirepass", "tcp://x"},
		{"", "SIGRUN_PORT=7000", "", "port", "7000"},
	} {
		s, logged, err := environ(t, c.file, strings.Split(c.variables, ";"), strings.Fields(c.args)...)
		if err != nil {
			t.Errorf("%s: %v", c.variables, err)
			continue
		}
		id, _ := Lookup(c.name)
		if got := s.Text(id); got != c.want || len(logged) != 0 {
			t.Errorf("%q, %s, %s: %s is %q, want %q; %q", c.file, c.variables, c.args, c.name, got, c.want, logged)
		}
	}
}

func TestEnvironMistakes(t *testing.T) {
	for variable, want := range map[string]string{
		"SIGRUN_PORT=x": "Reading the environment variable SIGRUN_PORT\n" + notInteger,
		"SIGRUN_MAXMEMORY=lots": "Reading the environment variable SIGRUN_MAXMEMORY\n" +
			"argument must be a memory value",
		"SIGRUN_MAXMEMORY=101%": "Reading the environment variable SIGRUN_MAXMEMORY\n" +
			"percentage argument must be between 1 and 100 inclusive",
		"SIGRUN_REQUIREPASS_FILE=/run/none": "Reading the environment variable SIGRUN_REQUIREPASS_FILE\n" +
			"can't read the file '/run/none': No such file or directory",
		"SIGRUN_SAVE=60 'x": "Reading the environment variable SIGRUN_SAVE\nUnbalanced quotes",

		"SIGRUN_REQUIREPASS=":               "SIGRUN_REQUIREPASS\nThe value is empty",
		"SIGRUN_MASTERAUTH= \n":             "SIGRUN_MASTERAUTH\nThe value is empty",
		"SIGRUN_REQUIREPASS_FILE=":          "SIGRUN_REQUIREPASS_FILE\nThe value is empty",
		"SIGRUN_REQUIREPASS_FILE=run/empty": "'run/empty': The file is empty",
		"SIGRUN_SAVE_FILE=run/empty":        "'run/empty': The file is empty",
		"SIGRUN_REQUIRE_PASS=x":             "Did you mean SIGRUN_REQUIREPASS?",
		"SIGRUN_PASSWORD=x":                 "Did you mean SIGRUN_REQUIREPASS?",
		"SIGRUN_APPEND_ONLY=yes":            "Did you mean SIGRUN_APPENDONLY?",
		"SIGRUN_DB_FILE_NAME=x.rdb":         "Did you mean SIGRUN_DBFILENAME?",
		"SIGRUN_USER=x on":                  "SIGRUN_USER\nThere is no such setting",

		"SIGRUN_REQUIREPASS=a;SIGRUN_REQUIREPASS_FILE=/run/secret": "SIGRUN_REQUIREPASS gives requirepass another",
	} {
		_, _, err := environ(t, "", strings.Split(variable, ";"))
		var wrong *EnvironError
		if !errors.As(err, &wrong) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an EnvironError containing %q", variable, err, want)
		}
	}
}

func TestEverySettingHasAVariable(t *testing.T) {
	for _, e := range entries {
		name := environPrefix + strings.ToUpper(strings.ReplaceAll(e.name, "-", "_"))
		if isForOthers(name, "1") || isForOthers(name+fileSuffix, "/a/b") {
			t.Errorf("%s is ignored", name)
		}
	}
}

// An invalid option is reported as a command-line error, even after a config file and environment variables.
func TestEnvironKeepsOptionsApart(t *testing.T) {
	_, _, err := environ(t, "port 1\nhz 10", []string{"SIGRUN_HZ=20", "SIGRUN_PORT=3"}, "--foo", "1")
	if want := badOption("--foo", `foo "1"`, badDirective); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

func TestPartsOfMemory(t *testing.T) {
	s, _, err := environ(t, "maxmemory 50%", nil)
	if err != nil || s.Uint(MaxMemory) != 1<<30/100*50 || s.IsDefault(MaxMemory) {
		t.Fatalf("maxmemory = %d, %v, want 50%% of 1 GiB", s.Uint(MaxMemory), err)
	}
	for text, want := range map[string]string{
		"0%": "percentage", "101%": "percentage", "-1%": "percentage", "%": "memory value", "1.5%": "memory value",
	} {
		if err := s.Assign(MaxMemory, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("maxmemory %s: got %v, want an error containing %q", text, err, want)
		}
	}
	if err := s.Assign(MaxMemory, "100"); err != nil || s.Text(MaxMemory) != "100" {
		t.Errorf("maxmemory = %s, %v, want 100", s.Text(MaxMemory), err)
	}
	if err := s.Assign(MaxMemory, "7%"); err != nil || s.Text(MaxMemory) != "7%" {
		t.Errorf("maxmemory = %s, %v, want 7%%", s.Text(MaxMemory), err)
	}
	s, _, err = environ(t, "maxmemory 30%\nmaxmemory 2kb", nil)
	if err != nil || s.Uint(MaxMemory) != 2048 {
		t.Errorf("maxmemory = %d, %v, want 2048", s.Uint(MaxMemory), err)
	}
}

func TestRemovedSettingIsSkippedWithAdvice(t *testing.T) {
	for _, source := range [][2]string{{"maxmemory-uncompressed 1gb", ""}, {"", "SIGRUN_MAXMEMORY_UNCOMPRESSED=1gb"}} {
		_, logged, err := environ(t, source[0], []string{source[1]})
		if err != nil || len(logged) != 1 || !strings.Contains(logged[0], "value-compression no") {
			t.Errorf("%q: error %v and log %q, want one line that says what to set instead", source, err, logged)
		}
	}
}
