package main

import (
	"fmt"
	"slices"
	"strings"
)

// Other images of Valkey and Redis, above all Bitnami's, take their settings from variables. A server that ignored
// those would run without the password, the TLS or the persistence that the operator has asked for.

var foreignPrefixes = []string{"VALKEY_", "REDIS_"}

// foreignSettings are the variables, without their prefix, that Sigrun does not follow, each with what to use instead.
var foreignSettings = [][2]string{
	{"ACLFILE", "SIGRUN_ACLFILE"},
	{"AOF_ENABLED", "SIGRUN_APPENDONLY"},
	{"DISABLE_COMMANDS", "rename-command in a config file"},
	{"RDB_POLICY", "SIGRUN_SAVE"},
	{"REPLICATION_MODE", "SIGRUN_REPLICAOF"},
	{"REQUIREPASS", "SIGRUN_REQUIREPASS"},
	{"TLS_ENABLED", "SIGRUN_TLS_PORT and the other TLS settings"},
}

// askForNothing are the values of those variables that describe Sigrun's defaults.
var askForNothing = []string{"", "no", "false", "0", "master", "primary"}

// environment looks a variable up, like os.LookupEnv.
type environment func(name string) (value string, isSet bool)

func (env environment) get(name string) string {
	value, _ := env(name)
	return value
}

// foreignPassword returns the SIGRUN_ variables that stand for the password variables of other images, as NAME=VALUE.
func foreignPassword(env environment) (variables []string, err error) {
	for _, suffix := range []string{"", "_FILE"} {
		own := "SIGRUN_REQUIREPASS" + suffix
		value, isSet := env(own)
		givenBy := own
		for _, prefix := range foreignPrefixes {
			name := prefix + "PASSWORD" + suffix
			switch text, given := env(name); {
			case !given, text == "" && env.get("ALLOW_EMPTY_PASSWORD") == "yes", isSet && text == value:
			case strings.TrimSpace(text) == "":
				return nil, fmt.Errorf("%s is empty. Give it a value, or remove it", name)
			case isSet:
				return nil, fmt.Errorf("%s and %s differ. Remove one of the two", givenBy, name)
			default:
				value, isSet, givenBy = text, true, name
				variables = append(variables, own+"="+text)
			}
		}
	}
	return variables, nil
}

// refuseForeignSettings fails if a variable of another image asks for something that the server would not do.
func refuseForeignSettings(env environment) error {
	for _, prefix := range foreignPrefixes {
		for _, setting := range foreignSettings {
			if name := prefix + setting[0]; !slices.Contains(askForNothing, strings.ToLower(env.get(name))) {
				return fmt.Errorf("%s has no effect in this image. Remove it, and use %s", name, setting[1])
			}
		}
	}
	return nil
}
