# Exits when the container whose id is in the file ARGV[1] has sent a request and received data from another one.
#
# The kernel does not count TCP payload. So this subtracts the headers from the bytes received: once for eth0, which
# excludes loopback, and once for IPv4, which excludes router solicitations. Resets only lower the result.

function read_table(file, counts, suffix,    names, i) {
    while ((getline <file) > 0) {
        if ($1 == "eth0:") { counts["bytes"] = $2; counts["frames"] = $3 }
        else if ($2 !~ /^[0-9]/) split($0, names)
        else for (i = 2; i <= NF; i++) counts[$1 names[i] suffix] = $i
    }
    close(file)
}

# Packets are counted both before and after the bytes, so that no header is taken for payload.
function sample(counts,    net) {
    split("", counts)
    getline net <ARGV[1]
    close(ARGV[1])
    net = "/proc/" net "/net/"
    read_table(net "snmp", counts, "")
    read_table(net "dev", counts, "")
    read_table(net "netstat", counts, "")
    read_table(net "snmp", counts, " later")
    return "Ip:InReceives later" in counts
}

function growth(name) { return new[name] - old[name] }
function growth_at_most(name) { return new[name " later"] - old[name] }

function has_reply(    syn_options) {
    if (growth("Udp:InDatagrams") > 0 && growth("frames") > 0) return 1
    syn_options = 8 * (growth_at_most("Tcp:ActiveOpens") + growth_at_most("Tcp:PassiveOpens"))
    return requests > 0 && growth("bytes") > 66 * growth("frames") + syn_options &&
        growth("IpExt:InOctets") > 52 * growth_at_most("Ip:InReceives") + syn_options
}

BEGIN {
    while (sample(old) && system("sleep 0.2") == 0 && sample(new)) {
        requests += growth("TcpExt:TCPOrigDataSent")
        if (has_reply()) exit
    }
    print "the command of the workload has ended; it must outlast `phases.faults`" \
        >(ENVIRON["ANTITHESIS_OUTPUT_DIR"] "/schism-no-result")
}
