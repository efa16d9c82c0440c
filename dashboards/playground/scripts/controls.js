// The settings that readers choose.

import { element } from "./elements.js";

const CHOICES = {
    protocols: { label: "Protocols", value: "jpaxos,spaxos" }, // Each PROTOCOL has its options.
    hosts: { label: "Hosts", options: [3, 5, 7], value: 3 },
    clients: { label: "Clients", options: [1, 3, 5, 12, 24, 48], value: 3 },
    request_bytes: { label: "Request size", options: [20, 1000, 4000], value: 1000 },
    network_mbit_s: { label: "Bandwidth per host", options: [8, 16, 32, 100, 0], value: 0 },
};

const NAMES = {
    request_bytes: { 20: "20 B", 1000: "1 kB", 4000: "4 kB" },
    network_mbit_s: { 8: "8 Mbit/s", 16: "16 Mbit/s", 32: "32 Mbit/s", 100: "100 Mbit/s", 0: "no limit" },
};

export class Controls {
    // `onChoice` gets the settings that were changed.
    constructor(protocols, comparisons, onChoice) {
        this.protocols = protocols;
        this.selects = Object.entries(CHOICES).map(([key, { options = comparisons }]) => {
            const select = element("select", { name: key });
            options.forEach((value) => this.offer(select, value));
            select.onchange = () => onChoice({ [key]: select.value });
            return select;
        });
        const [ofProtocols] = this.selects;
        for (const { name } of protocols) {
            if (!comparisons.some((names) => names.split(",").includes(name))) {
                this.offer(ofProtocols, `jpaxos,${name}`);
            }
        }
        this.root = element("div", { class: "choices" });
        this.root.append(
            ...this.selects.map((select) => element("label", {}, CHOICES[select.name].label, select)),
        );
    }

    offer(select, value) {
        const label = (name) => this.protocols.find((each) => each.name === name)?.label ?? name;
        const name = select.name === "protocols" ? value.split(",").map(label).join(", ") : value;
        select.append(element("option", { value }, NAMES[select.name]?.[value] ?? name));
    }

    // Show the settings of a script. A link may have others than those on offer.
    show(script) {
        for (const select of this.selects) {
            const value = String(script[select.name] ?? CHOICES[select.name].value);
            if (![...select.options].some((option) => option.value === value)) {
                this.offer(select, value);
            }
            select.value = value;
        }
    }
}
