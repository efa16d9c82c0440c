// The form's field "Run on". See form/run_on.py.

(globalThis.dash_clientside ??= {}).runOn = {
    // The cluster excludes the other choices, and starts without a profile: its hosts are real.
    // Leaving it brings the profile back. `before` remembers the previous choices and that profile.
    chosen(choices, profiles, before) {
        const { no_update } = globalThis.dash_clientside;
        const wasCluster = before.choices.includes("cluster");
        const added = choices.filter((choice) => !before.choices.includes(choice));
        if (added.includes("cluster")) {
            return [["cluster"], [], { choices: ["cluster"], profiles }];
        }
        if (wasCluster && (added.length || !choices.includes("cluster"))) {
            const others = choices.filter((choice) => choice !== "cluster");
            return [others, profiles.length ? no_update : before.profiles, { ...before, choices: others }];
        }
        return [no_update, no_update, { ...before, choices }];
    },
};
