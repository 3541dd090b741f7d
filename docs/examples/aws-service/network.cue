package worker

// The workers have public addresses, which saves a NAT gateway. Their security group lets nothing in.
network: {
	vpc: $aws.#Resource.aws_vpc & {cidr_block: "\(_stage.network).0.0/16"}

	gateway: $aws.#Resource.aws_internet_gateway & {vpc_id: vpc.id}

	internet: $aws.#Resource.aws_route & {
		route_table_id:         vpc.main_route_table_id
		destination_cidr_block: "0.0.0.0/0"
		gateway_id:             gateway.id
	}

	// Subnets are named after their zones, so that adding a zone leaves the others alone.
	subnets: {
		for index, zone in _stage.zones {
			(zone): $aws.#Resource.aws_subnet & {
				vpc_id:            vpc.id
				availability_zone: _region + zone
				cidr_block:        "\(_stage.network).\(index).0/24"
			}
		}
	}

	firewall: $aws.#Resource.aws_security_group & {
		name:   _name
		vpc_id: vpc.id
		ingress: []
		egress: [{protocol: "tcp", from_port: 443, to_port: 443, cidr_blocks: ["0.0.0.0/0"]}]
	}
}
